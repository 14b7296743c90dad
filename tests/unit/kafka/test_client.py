"""What errors of the client library mean."""

from __future__ import annotations

import pytest
from kafka import errors
from kafka.admin._acls import valid_acl_operations

from gossip.connectors.kafka.address import Address
from gossip.connectors.kafka.client import kafka_errors
from gossip.connectors.kafka.quirks import accept_unknown_operations
from gossip.schemas.errors import FencedError


@pytest.mark.parametrize(
    "error",
    [
        errors.ProducerFencedError(),
        errors.KafkaError(
            f"Cannot execute transactional method because we are in an error state: {errors.ProducerFencedError()}"
        ),
    ],
)
def test_who_was_overtaken_ends(error: Exception) -> None:
    """However late it learns that: to start again would overtake the other one."""
    with (
        pytest.raises(FencedError, match="another execution took this partition over"),
        kafka_errors(Address(("h",), "t")),
    ):
        raise error


def test_an_unknown_operation_in_a_description():
    """A broker may permit operations that are newer than the library."""
    accept_unknown_operations()
    assert {one.name for one in valid_acl_operations({3, 30})} == {"READ", "UNKNOWN"}
