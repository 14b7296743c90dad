"""The fixture of the tests of container images."""

from tests.support.registry import mock

__all__ = ["mock"]
