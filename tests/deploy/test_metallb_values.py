"""Values of MetalLB's charts since 0.4: each takes effect, or Helm says that it has none."""

import shutil

import pytest
from tests.support.installers import CHART, Helm, container_of, objects_in

pytestmark = pytest.mark.rule("DEP-1")

helm = Helm()
CIPHERS = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"

RENAMED = {
    "controller.tlsMinVersion=VersionTLS12": "tls.minVersion=VersionTLS12",
    f"controller.tlsCipherSuites={CIPHERS}": f"tls.cipherSuites={CIPHERS}",
    "prometheus.secureMetricsPort=9999": "prometheus.metricsPort=9999",
    "prometheus.controllerMetricsTLSSecret=a": "tls.controllerMetricsTLSSecret=a",
    "prometheus.speakerMetricsTLSSecret=b": "tls.speakerMetricsTLSSecret=b",
    "serviceAccounts.controller.name=c": "controller.serviceAccount.name=c",
    "serviceAccounts.speaker.name=d": "speaker.serviceAccount.name=d",
    "serviceAccounts.speaker.create=false": "speaker.serviceAccount.create=false",
}

IGNORED = {
    "arpAddresses": "=192.0.2.0/24",
    "arpCIDR": "=192.0.2.0/24",
    "config": ".name=metallb-config",
    "configInLine": ".peers=x",
    "configName": "=metallb-config",
    "existingConfigMap": "=metallb-config",
    "frr-k8s": ".prometheus.serviceMonitor.enabled=true",
    "fullNameOverride": "=lb",
    "helmLabels": "=false",
    "override_config": "=x",
    "podAnnotations": ".a=b",
    "prometheus.addressPoolExhausted": ".enabled=true",
    "prometheus.addressPoolUsage": ".enabled=true",
    "prometheus.bgpSessionDown": ".enabled=true",
    "prometheus.configNotLoaded": ".enabled=true",
    "prometheus.enabled": "=true",
    "prometheus.podMonitor.additionalMonitors": ".a=b",
    "prometheus.prometheusRule.additionalMonitors": ".a=b",
    "prometheus.rbacProxy": ".tag=v0.12.0",
    "prometheus.staleConfig": ".enabled=true",
    "psp": ".create=false",
    "speaker.bgpDebounceTimeout": "=1000",
    "speaker.frr": ".enabled=true",
    "speaker.frrMetrics": ".resources.limits.cpu=1",
    "speaker.initContainers": ".cpReloader.resources.limits.cpu=1",
    "speaker.reloader": ".resources.limits.cpu=1",
    "webhooks": ".enable=true",
    # these need another value
    "crds.validationFailurePolicy": "=Fail",
    "frrk8s.namespace": "=frr",
    "frrk8s.secretPassthrough": "=true",
}


def notes(*settings, values=None):
    flags = (f"--set={one}" for one in settings)
    printed = helm("install", "metallb", CHART, "--dry-run=client", *flags, values=values)
    return printed.partition("\nNOTES:\n")[2]


@pytest.mark.parametrize("major", [3, 4])
def test_renamed_values_do_what_their_present_names_do(major):
    monitors = "prometheus.serviceMonitor.enabled=true,prometheus.rbacPrometheus=false"
    others = f"--set=networkpolicies.enabled=true,openshift.enabled=true,{monitors}"
    for renamed in (
        RENAMED,
        {
            "createRBAC=false": "rbac.create=false",
            "serviceAccounts.controller.create=false": "controller.serviceAccount.create=false",
            "tls.metricsTLSSecret=e": "tls.controllerMetricsTLSSecret=e,"
            "tls.speakerMetricsTLSSecret=e",
        },
    ):
        former, present = (f"--set={','.join(one)}" for one in (renamed, renamed.values()))
        assert Helm(major).render(others, former) == helm.render(others, present)


def test_the_notes_give_the_present_names():
    found = notes(*RENAMED)
    for former, present in RENAMED.items():
        assert f"{former.partition('=')[0]} is now {present.partition('=')[0]}," in found


def test_a_present_name_wins_over_a_former_one():
    both = "controller.tlsMinVersion=VersionTLS12,tls.minVersion=VersionTLS13"
    arguments = container_of(helm.render(f"--set={both}"), "controller")["args"]
    assert "--tls-min-version=VersionTLS13" in arguments
    assert "controller.tlsMinVersion has no effect" in notes(both)


def test_values_without_effect_are_named_by_install_and_by_template():
    settings = ",".join(name + value for name, value in IGNORED.items())
    rendered = helm("template", "metallb", CHART, "--kube-version=1.34.0", f"--set={settings}")
    assert objects_in(rendered) == helm.render()
    for text in (rendered, notes(settings)):
        assert [name for name in IGNORED if f"{name} has no effect" not in text] == []


def test_empty_values_of_a_copied_file_are_accepted_without_a_note():
    values = {
        "configInline": None,
        "existingConfigMap": "",
        "controller": {"tlsCipherSuites": "", "image": {"tag": None}},
        "prometheus": {"speakerMetricsTLSSecret": "", "secureMetricsPort": None},
        "serviceAccounts": {"speaker": {"name": None}},
    }
    assert helm.render(values=values) == helm.render()
    assert notes(values=values) == notes()


def test_inline_configuration_is_accepted_once_the_pools_are_listed():
    found = notes("configInline.peers=x,pools[0].name=lan,pools[0].addresses={192.0.2.0/24}")
    assert "configInline has no effect" in found


@pytest.mark.parametrize("major", [3, 4])
def test_unknown_values_are_named_and_change_nothing(major):
    names = (
        "_anchor",
        "controller.hostNetwork",
        "controller.logLevl",
        "controller.strategy.mine",
        "prometheus.prometheusRule.staleConfg",
        "serviceAccounts.speakr",
        "speaker.livenessProbe.path",
        "speaker.resources.cpu",
    )
    settings = ",".join(f"{name}=true" for name in names)
    rendered = Helm(major)("template", "metallb", CHART, f"--set={settings}")
    assert objects_in(rendered) == helm.render()
    for text in (rendered, notes(settings)):
        assert [name for name in names if f"{name} has no effect" not in text] == []
    assert "no effect" not in notes()


def test_a_parent_chart_still_reads_its_own_values_among_ours(tmp_path):
    shutil.copytree(CHART, tmp_path / "charts/ferrolb")
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0}")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/own.yaml").write_text("# range: {{ .Values.ferrolb.range }}")
    assert "# range: lan" in helm("template", tmp_path, "--set=ferrolb.range=lan")


@pytest.mark.parametrize(
    ("setting", "words"),
    [
        ("prometheus.metricsPort=7472", "7472 serves HTTPS"),
        ("prometheus.scrapeAnnotations=true", "9120 serves HTTPS"),
        (r"speaker.podAnnotations.prometheus\.io/scrape=true", "must send a token"),
        ("prometheus.prometheusRule.enabled=true", "prometheusRule.additionalLabels is empty"),
        ("crds.preinstall=true", "Remove it for Argo CD"),
        ("speaker.securityContext.runAsNonRoot=true", "keeps the speakers from starting"),
        ("speaker.securityContext.runAsUser=1000", "runAsUser has no effect"),
    ],
)
def test_a_value_that_fails_silently_is_noted(setting, words):
    assert words in helm("template", CHART, f"--set={setting}")


@pytest.mark.parametrize(
    ("setting", "is_noted"),
    [
        ("speaker.image.tag=main", True),
        ("speaker.image.repository=registry.example/mirror/speaker", True),
        ("speaker.image.repository=registry.example/ferrolb,speaker.image.tag=v0.14.0", False),
        ("image.repository=registry.example/lb,image.tag=v1", False),
    ],
)
def test_an_image_that_may_be_metallbs_is_noted(setting, is_noted):
    assert ("speaker.image selects" in notes(setting)) is is_noted
