"""What errors of the client library mean."""

from __future__ import annotations

import pytest
from kafka import errors

from gossip.connectors.kafka.address import Address
from gossip.connectors.kafka.client import kafka_errors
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
