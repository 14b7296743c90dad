"""The manifests of several pods on one lake: a Job for a scan, a Deployment for a watch."""

from __future__ import annotations

from typing import Any

import kubernetes_validate
import pytest
import yaml

from gossip.flows.watch.settings import WatchFile
from gossip.schemas.summary import EXIT_FINDINGS, EXIT_INCOMPLETE, EXIT_INTERNAL, EXIT_MISUSE
from tests.support.shells import accepts
from tests.unit.deploy.test_deploy import ENVIRONMENT_SECRETS, WATCH_SECRETS, manifests

WORKLOADS = {"backfill": "Job", "shared-watch": "Deployment"}
each = pytest.mark.parametrize("name", WORKLOADS)


def spec_of(name: str) -> Any:
    """The specification of a file's Job or Deployment."""
    return manifests(name)[WORKLOADS[name]]["spec"]


def container_of(name: str) -> Any:
    """Its one container."""
    (container,) = spec_of(name)["template"]["spec"]["containers"]
    return container


def options_of(name: str) -> dict[str, str]:
    """The options of its command, with their values."""
    return {word.partition("=")[0]: word.partition("=")[2] for word in container_of(name)["args"] if word[0] == "-"}


def volume_of(name: str, path: str) -> tuple[Any, str]:
    """The volume in which a path of the container lies, and the path in it."""
    (mount,) = [mount for mount in container_of(name)["volumeMounts"] if path.startswith(mount["mountPath"] + "/")]
    (volume,) = [volume for volume in spec_of(name)["template"]["spec"]["volumes"] if volume["name"] == mount["name"]]
    return volume, path.removeprefix(mount["mountPath"] + "/")


def action_on(code: int) -> str:
    """What the Job does about a pod that ends with a code, undisturbed."""
    rules = spec_of("backfill")["podFailurePolicy"]["rules"]
    return next((rule["action"] for rule in rules if code in rule.get("onExitCodes", {}).get("values", [])), "Count")


@each
def test_they_are_as_kubernetes_says(name: str) -> None:
    """By the schemas of its API, which allow no key that it does not know."""
    for manifest in manifests(name).values():
        kubernetes_validate.validate(manifest, kubernetes_validate.latest_version(), strict=True)


@each
def test_they_stand_beside_the_others(name: str) -> None:
    """Names and labels are the file's own: in one namespace, none replaces or selects what another one made."""
    found, own = manifests(name), f"gossip-{name}"
    template = spec_of(name)["template"]
    assert {item["metadata"]["name"] for item in found.values()} == {own, template["spec"]["serviceAccountName"]}
    assert template["metadata"]["labels"] == {"app.kubernetes.io/name": own}
    specs = [item["spec"] for item in found.values() if "spec" in item and item["kind"] != "Service"]
    selectors = [spec[key] for spec in specs for key in ("selector", "podSelector") if key in spec]
    assert selectors
    assert all(selector == {"matchLabels": template["metadata"]["labels"]} for selector in selectors)
    assert not {"Secret", "StatefulSet", "PersistentVolumeClaim"} & set(found)


@each
def test_they_give_no_more_rights_than_one_pod_has(name: str) -> None:
    """The same image, user, limits on rights and ways out as the StatefulSet; what is secret is a reference."""
    one, pod, container = manifests(), spec_of(name)["template"]["spec"], container_of(name)
    theirs = one["StatefulSet"]["spec"]["template"]["spec"]
    assert pod["securityContext"] | {"fsGroupChangePolicy": "OnRootMismatch"} == theirs["securityContext"]
    for key in ("automountServiceAccountToken", "terminationGracePeriodSeconds"):
        assert pod[key] == theirs[key]
    for key in ("image", "securityContext"):
        assert container[key] == theirs["containers"][0][key]
    for key in ("policyTypes", "egress"):
        assert manifests(name)["NetworkPolicy"]["spec"][key] == one["NetworkPolicy"]["spec"][key]
    assert {entry["name"] for entry in container["env"] if "secretKeyRef" in entry.get("valueFrom", {})} == (
        ENVIRONMENT_SECRETS if name == "backfill" else WATCH_SECRETS
    )


@each
def test_paths_lie_in_volumes_that_may_be_lost(name: str) -> None:
    """The key comes from the Secret; the state has a limit, and the node has room for all that may be written."""
    volumes, options = spec_of(name)["template"]["spec"]["volumes"], options_of(name)
    assert [volume["name"] for volume in volumes] == [mount["name"] for mount in container_of(name)["volumeMounts"]]
    volume, path = volume_of(name, options["--tenant-key-file"])
    assert volume["secret"]["items"] == [{"key": "tenant-key", "path": path}]
    assert "emptyDir" in volume_of(name, options.get("--state", "/tmp/gossip"))[0]
    room = sum(int(volume["emptyDir"]["sizeLimit"].removesuffix("Gi")) for volume in volumes if "emptyDir" in volume)
    assert container_of(name)["resources"]["requests"]["ephemeral-storage"] == f"{room}Gi"
    assert "--jobs" in options, "the default counts the CPUs of the node"


def test_the_job_is_a_work_queue() -> None:
    """Its list comes from a ConfigMap; it has a CPU for each process, and nobody can connect to it."""
    spec, options = spec_of("backfill"), options_of("backfill")
    assert (spec["parallelism"] > 1, "completions" in spec) == (True, False)
    volume, path = volume_of("backfill", options["--targets"])
    assert volume["configMap"]["items"] == [{"key": path, "path": path}]
    assert container_of("backfill")["resources"]["requests"]["cpu"] == options["--jobs"]
    assert "ingress" not in manifests("backfill")["NetworkPolicy"]["spec"]


def test_the_job_knows_the_exit_codes() -> None:
    """Misuse ends it; findings, losses and disruptions cost nothing; deaths are borne, but not for ever."""
    spec = spec_of("backfill")
    assert spec["template"]["spec"]["restartPolicy"] == "Never"
    first, *others = spec["podFailurePolicy"]["rules"]
    assert first == {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}
    for rule in others:
        codes = rule["onExitCodes"]
        assert (codes["containerName"], codes["operator"]) == (container_of("backfill")["name"], "In")
    assert "--exit-zero" in options_of("backfill")
    assert (action_on(EXIT_MISUSE), action_on(EXIT_INCOMPLETE)) == ("FailJob", "Ignore")
    assert {action_on(code) for code in (EXIT_FINDINGS, EXIT_INTERNAL, 137, 143)} == {"Count"}
    assert spec["backoffLimit"] >= 3 * 3, "three deaths park a target"


def test_the_watch_is_probed_and_updated_pod_by_pod() -> None:
    """Port, probes and who may ask are those of one pod; its file is the ConfigMap's."""
    found, spec, container = manifests("shared-watch"), spec_of("shared-watch"), container_of("shared-watch")
    (theirs,) = manifests()["StatefulSet"]["spec"]["template"]["spec"]["containers"]
    for key in ("ports", "startupProbe", "livenessProbe", "readinessProbe"):
        assert container[key] == theirs[key]
    assert f"--metrics={options_of('shared-watch')['--metrics']}" in theirs["args"]
    assert found["NetworkPolicy"]["spec"]["ingress"] == manifests()["NetworkPolicy"]["spec"]["ingress"]
    assert (spec["replicas"] > 1, spec["strategy"]["rollingUpdate"]) == (True, {"maxSurge": 1, "maxUnavailable": 0})
    volume, path = volume_of("shared-watch", container["args"][1])
    assert volume["configMap"]["name"] == found["ConfigMap"]["metadata"]["name"]
    assert list(found["ConfigMap"]["data"]) == [path]


@each
def test_gossip_takes_their_commands(name: str) -> None:
    """As they stand."""
    accepts(container_of(name)["args"])


def test_the_watch_file_loads() -> None:
    """It names a share, in the lake of the Job."""
    settings = yaml.safe_load(manifests("shared-watch")["ConfigMap"]["data"]["watch.yaml"])
    WatchFile.model_validate(settings)
    assert settings["lake"] == options_of("backfill")["--lake"]
    assert settings["share"] != options_of("backfill")["--share"]
