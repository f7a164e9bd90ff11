"""A speaker's settings from flags, variables, its Pod's annotations and the firmware."""

import pytest

from ferrolb.cli import vip
from ferrolb.cli.pod_flags import PodFlags
from ferrolb.cli.speaker import _options_in_pod, command
from ferrolb.decisions.liveness import Firmware
from ferrolb.platform.runtime import PodSettings, hypervisor

GOSSIP = ("--namespace=lb", "--node-name=n1", "--ml-bindaddr=10.0.0.1", "--ml-labels=a=b")


def options_of(*flags, **annotations):
    values = {name.replace("_", "-"): value for name, value in annotations.items()}
    with command.make_context("speaker", [*GOSSIP, *flags]) as ctx:
        return _options_in_pod(PodFlags(ctx, PodSettings(values=values)))


@pytest.mark.parametrize(
    ("firmware", "seconds"),
    [
        (("VMware, Inc.", "VMware20,1"), 3),
        (("QEMU", "Standard PC (Q35 + ICH9, 2009)"), 3),
        (("Red Hat", "KVM"), 3),
        (("Xen", "HVM domU"), 3),
        (("Nutanix", "AHV"), 3),
        (("Microsoft Corporation", "Virtual Machine"), 3),
        (("Amazon EC2", "m7i.large"), 3),
        (("", "", "", "BHYVE"), 3),
        (("Amazon EC2", "m7i.metal-24xl"), 0.3),
        (("Microsoft Corporation", "Surface Pro"), 0.3),
        (("Nutanix", "NX-3060-G8"), 0.3),
        (("Oracle Corporation", "ORACLE SERVER X9-2"), 0.3),
        (("Dell Inc.", "PowerEdge R650"), 0.3),
        (("\xff\xff",), 0.3),
        ((), 0.3),
    ],
)
def test_the_firmware_chooses_only_the_default(firmware, seconds, tmp_path, monkeypatch):
    monkeypatch.setenv("FERROLB_DMI_DIR", str(tmp_path))
    for name, text in zip(Firmware._fields, firmware, strict=False):
        (tmp_path / name).write_text(f"{text}\n", encoding="latin-1")
    assert options_of().gossip.failover_times == (4.5, seconds)
    assert options_of("--failover-time=0.3s").gossip.failover_times == (0.3, 0.3)
    assert options_of(failover_time="0.3s").gossip.failover_times == (0.3, 0.3)


@pytest.mark.parametrize(
    ("cpu", "seconds"),
    [
        ("flags\t\t: fpu hypervisor lahf_lm", 3),
        ("model name\t: no hypervisor\nflags\t\t: fpu vmx", 0.3),
        ("Features\t: fp asimd", 0.3),
    ],
)
def test_the_cpu_shows_a_hypervisor_that_the_firmware_hides(cpu, seconds, tmp_path, monkeypatch):
    (tmp_path / "cpuinfo").write_text(f"processor\t: 0\n{cpu}\n")
    monkeypatch.setattr(hypervisor, "_CPU_INFO", tmp_path / "cpuinfo")
    monkeypatch.setattr(hypervisor, "_DMI_FOLDER", tmp_path)
    assert options_of().gossip.failover_times == (4.5, 0.3)  # as in a lab
    monkeypatch.delenv("FERROLB_DMI_DIR")
    assert options_of().gossip.failover_times == (4.5, seconds)
    assert time_of_vip() == seconds
    assert time_of_vip("--failover-time=1s") == 1


def time_of_vip(*flags):
    with vip.command.make_context("vip", ["--address=10.0.0.9", "--peer=10.0.0.1", *flags]) as ctx:
        return vip._options(ctx.params).failover_s


def test_each_annotation_stands_for_its_flag():
    options = options_of(
        failover_time=" 1500ms\n",
        failover_profile="MetalLB",
        restart_grace="2 min",
        forwarding_check="off",
        drop_dead_endpoints="True",
        cordon_is_maintenance="true",
        keep_connections="true",
    )
    gossip = options.gossip
    assert (gossip.failover_times.long_s, gossip.restart_grace_s) == (1.5, 120)
    assert (gossip.failover_profile, gossip.forwarding_check) == ("metallb", "off")
    assert options.drops_dead_endpoints
    assert options.cordon_is_maintenance
    assert options.keeps_connections
    assert options.pod_settings.ignored == ()


def test_annotations_turn_off_what_is_on_by_default():
    options = options_of(cordon_is_maintenance="false", keep_connections="false")
    assert options.cordon_is_maintenance is options.keeps_connections is False


def test_flags_and_variables_win(monkeypatch):
    monkeypatch.setenv("FERROLB_FAILOVER_TIME", "1s")
    options = options_of(
        "--drop-dead-endpoints=false", drop_dead_endpoints="true", failover_time="5"
    )
    assert (options.drops_dead_endpoints, options.gossip.failover_times.long_s) == (False, 1)
    assert options.gossip.failover_time_source == "the variable FERROLB_FAILOVER_TIME"
    assert ["takes precedence" in why for why in options.pod_settings.ignored] == [True, True]


@pytest.mark.parametrize(
    ("annotation", "cause"),
    [
        ({"failover_time": "5 minutes"}, "from 0.3s to 30s"),
        ({"failover_time": ""}, "from 0.3s to 30s"),
        ({"forwarding_check": "x" * 100_000}, "'report'"),
        ({"drop_dead_endpoints": "shop"}, "boolean"),
        ({"failover_tiem": "3s"}, "knows only"),
        ({"kubeconfig": "/etc/other"}, "knows only"),
    ],
)
def test_a_bad_annotation_is_reported_and_the_others_apply(annotation, cause):
    options = options_of(restart_grace="5s", **annotation)
    assert options.gossip == options_of("--restart-grace=5s").gossip
    [why] = options.pod_settings.ignored
    assert cause in why
    assert len(why) < 300
