"""Upgrades of the chart. `--reuse-values` puts the installed defaults in place of today's."""

import json
import shutil

import pytest
import yaml
from tests.fakes.devserver import run_devserver
from tests.support.installers import CHART, ROOT, Helm, container_of, objects_in, pod_of
from tests.support.previous_release import unpack
from tests.support.repetitions import variants

pytestmark = pytest.mark.rule("DEP-8")

FIRST_DEFAULTS = ROOT / "scripts" / "released_values" / "0.4.0.yaml"
"""Those of the first chart. `--reuse-values` carries them through every upgrade since."""
ALL_TEMPLATES = (
    "--set=controller.replicas=2,controller.webhookMode=enabled,frrk8s.enabled=true",
    "--set=openshift.enabled=true,networkpolicies.enabled=true,dashboard.enabled=true",
    "--set=prometheus.serviceMonitor.enabled=true,prometheus.prometheusRule.enabled=true",
    "--set=prometheus.serviceAccount=prometheus,prometheus.namespace=monitoring",
    "--set=pools[0].name=lan,pools[0].addresses={192.0.2.0/24}",
)
OBSERVER = ("--set=observe.enabled=true,observe.summary=true", "--namespace=ferrolb-observer")
both_helms = pytest.mark.parametrize("major", [3, 4])
helm_3_if_long = pytest.mark.parametrize("major", variants(4, long=[3]))


def with_first_defaults(folder):
    chart = shutil.copytree(CHART, folder / "first")
    shutil.copyfile(FIRST_DEFAULTS, chart / "values.yaml")
    return chart


@pytest.fixture
def server(tmp_path):
    with run_devserver(tmp_path) as up:
        yield up


def workloads(server):
    items = server.kubectl.json("get", "deployments,daemonsets", "-n=metallb-system")["items"]
    return {one["kind"]: {"kind": one["kind"], "spec": one["spec"]} for one in items}


def nulls(defaults, schema):
    """Return values that remove every default which the schema does not require."""
    required = schema.get("required", ())
    return {
        name: nulls(default, schema["properties"][name]) if name in required else None
        for name, default in defaults.items()
        if isinstance(default, dict) or name not in required
    }


def test_each_template_completes_the_values_before_it_reads_one():
    for path in CHART.glob("templates/[!_]*"):
        text = path.read_text()
        assert text.index('include "ferrolb.translate"') < text.index(".Values"), path.name


@helm_3_if_long
def test_a_value_that_the_first_chart_lacked_takes_todays_default(tmp_path, major):
    helm, reused = Helm(major), with_first_defaults(tmp_path)
    for settings in (ALL_TEMPLATES, OBSERVER):
        as_file = helm("template", CHART, f"--values={FIRST_DEFAULTS}", *settings)
        assert helm("template", reused, *settings) == as_file


@helm_3_if_long
@pytest.mark.parametrize(
    "setting",
    [
        "controller.startupProbe.enabled=false",
        "controller.startupProbe.initialDelaySeconds=0",
        "speaker.forwardingCheck=report,speaker.cordonIsMaintenance=true",
    ],
)
def test_a_new_value_can_be_set_in_the_upgrade(tmp_path, major, setting):
    helm, reused = Helm(major), with_first_defaults(tmp_path)
    as_file = helm("template", CHART, f"--values={FIRST_DEFAULTS}", f"--set={setting}")
    assert helm("template", reused, f"--set={setting}") == as_file


@both_helms
def test_null_still_removes_a_default(major):
    removed = {"startupProbe": None, "priorityClassName": None}
    controller = removed | {"securityContext": {"runAsUser": None}}
    found = Helm(major).render(values={"controller": controller, "speaker": removed})
    for program in ("controller", "speaker"):
        assert "startupProbe" not in container_of(found, program)
        assert "priorityClassName" not in pod_of(found, program)
    assert "runAsUser" not in pod_of(found, "controller")["securityContext"]


@both_helms
@pytest.mark.parametrize("chart", variants("first defaults", long=["previous release"]))
def test_install_upgrade_roll_back_and_uninstall(server, tmp_path, chart, major):
    """Only the long profile has the history."""
    helm = Helm(major, server.kubeconfig)
    is_released = chart == "previous release"
    older = unpack("charts/ferrolb", tmp_path) if is_released else with_first_defaults(tmp_path)
    file = tmp_path / "values.yaml"
    file.write_text("{crds: {enabled: false}, speaker: {wanConfig: true}}")
    helm("install", "ferrolb", older, f"--values={file}")
    before = workloads(server)
    for way in variants("--reuse-values", long=["--reset-then-reuse-values", f"--values={file}"]):
        helm("upgrade", "ferrolb", CHART, way, "--set=speaker.netAdmin=true")
        upgraded = workloads(server)
        assert "--ml-wan-config" in container_of(upgraded, "speaker")["args"]
        assert "NET_ADMIN" in json.dumps(upgraded)
        assert "startupProbe" in container_of(upgraded, "controller")
        helm("rollback", "ferrolb")
        assert workloads(server) == before
    helm("uninstall", "ferrolb")
    assert workloads(server) == {}
    assert server.kubectl.json("get", "secrets", "-n=metallb-system")["items"] == []


@helm_3_if_long
def test_nulls_can_be_reused(server, major):
    helm = Helm(major, server.kubeconfig)
    schema = json.loads((CHART / "values.schema.json").read_text())
    values = nulls(yaml.safe_load((CHART / "values.yaml").read_text()), schema)
    values["image"]["repository"] = "registry.example/ferrolb"
    del values["speaker"]["memberlist"]["mlSecretKeyPath"]  # a mount needs its path
    values["crds"]["enabled"] = False
    values["controller"]["securityContext"] = {"runAsUser": None}
    installed = json.loads(helm("install", "ferrolb", CHART, "-o=json", values=values))
    upgraded = json.loads(helm("upgrade", "ferrolb", CHART, "-o=json", "--reuse-values"))
    assert upgraded["manifest"] == installed["manifest"]


@helm_3_if_long
def test_a_preview_shows_what_the_upgrade_does(server, major):
    def upgrade(*flags):
        done = json.loads(helm("upgrade", "ferrolb", CHART, "--reuse-values", "-o=json", *flags))
        return objects_in(done["manifest"]), done["info"]["notes"]

    helm = Helm(major, server.kubeconfig)
    values = {"crds": {"enabled": False}, "dropDeadEndpoints": ["default"]}
    helm("install", "ferrolb", CHART, values=values)
    objects, notes = upgrade()
    assert objects["RoleBinding/ferrolb-dead-endpoints"]["metadata"]["namespace"] == "default"
    previewed, remarks = upgrade("--dry-run=client")
    assert previewed == objects
    assert "WARNING" not in remarks
    assert "--dry-run=server" in remarks
    assert "--dry-run=server" not in notes

    objects, notes = upgrade("--dry-run=server", "--set=dropDeadEndpoints={missing}")
    assert "RoleBinding/ferrolb-dead-endpoints" not in objects
    assert "no effect in the namespace missing" in notes
