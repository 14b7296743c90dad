"""The fixture `host`. A test runs with each mock, unless it chooses some with `only`."""

import pytest

from tests.support.hosts.azure import Azure
from tests.support.hosts.bitbucket import Cloud, DataCenter
from tests.support.hosts.gitlab import GitLab
from tests.support.hosts.server import TOKEN, Store

MOCKS = {mock.kind: mock for mock in (GitLab, Cloud, DataCenter, Azure)}


def only(*kinds):
    """Run a test with the mocks of these kinds."""
    return pytest.mark.parametrize("host", kinds, indirect=True)


@pytest.fixture(params=MOCKS)
def host(request, tmp_path, monkeypatch):
    """A running mock, whose token is in the environment. Its second server must never get a login."""
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", TOKEN)
    for name in ("BITBUCKET_EMAIL", "BITBUCKET_TOKEN", "AZURE_DEVOPS_EXT_PAT"):
        monkeypatch.delenv(name, raising=False)
    with Store() as store, MOCKS[request.param](tmp_path / "served", store) as mock:
        yield mock
    assert not any(store.logins)
