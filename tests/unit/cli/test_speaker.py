from ipaddress import ip_address
from math import inf
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from ferrolb.cli.flags import SpeakerFlags
from ferrolb.cli.root import root
from ferrolb.cli.speaker import command, speaker_options
from ferrolb.sandbox.lab.machine import WITHOUT_FIRMWARE
from ferrolb.speaker import GossipOptions

ENVIRONMENT = {
    "METALLB_NODE_NAME": "n1",
    "METALLB_POD_NAME": "speaker-x",
    "METALLB_HOST": "10.0.0.1",
    "METALLB_ML_BIND_ADDR": "10.0.0.1",
    "METALLB_ML_LABELS": "app=metallb,component=speaker",
    "METALLB_ML_SECRET_KEY_PATH": "/etc/ml_secret_key",
}


@pytest.fixture
def parse(monkeypatch):
    def run(*arguments, **environment):
        for name, value in environment.items():
            monkeypatch.setenv(name, value)
        context = command.make_context("speaker", [*arguments])
        return speaker_options(SpeakerFlags(**context.params), environment | WITHOUT_FIRMWARE)

    return run


def test_manifest_of_metallb_needs_nothing_else(parse):
    options = parse("--port=9120", "--log-level=info", METALLB_NAMESPACE="lb", **ENVIRONMENT)
    assert options.node_name == "n1"
    assert options.namespace == "lb"
    assert options.pod_name == "speaker-x"
    assert options.port == 9120
    assert (options.health_probe_host, options.health_probe_port) == ("127.0.0.1", 17472)
    assert options.refresh_s == 240
    assert options.keep_connections_s == inf
    assert options.gossip == GossipOptions(
        bind_address=ip_address("10.0.0.1"),
        bind_port=7946,
        labels="app=metallb,component=speaker",
        secret_folder=Path("/etc/ml_secret_key"),
    )


@pytest.mark.parametrize("missing", ["METALLB_ML_BIND_ADDR", "METALLB_ML_LABELS"])
def test_gossip_is_off_without(parse, missing):
    assert parse(**{**ENVIRONMENT, missing: ""}).gossip is None


@pytest.mark.rule("C-9")
def test_who_speaks_bgp_is_one_of_three_programs(parse):
    for known in ("", "native", "frr", "frr-k8s"):
        assert parse(**ENVIRONMENT, METALLB_BGP_TYPE=known).bgp_type == known
    with pytest.raises(click.ClickException) as refused:
        parse(**ENVIRONMENT, METALLB_BGP_TYPE="frrk8s")
    assert refused.value.message == "METALLB_BGP_TYPE: 'frrk8s' is none of native, frr, frr-k8s"


@pytest.mark.parametrize(
    ("flag", "field"),
    [("keep-connections", "keeps_connections"), ("cordon-is-maintenance", "cordon_is_maintenance")],
)
def test_a_switch_that_is_turned_off_differs_from_its_default(parse, flag, field):
    def value(*arguments, **variables):
        return getattr(parse(*arguments, **ENVIRONMENT, **variables), field)

    assert value() is None
    assert value(f"--{flag}") is value(f"--{flag}=true") is True
    assert value(f"--{flag}=false") is value(f"-{flag}=0") is False
    variable = f"FERROLB_{flag.upper().replace('-', '_')}"
    assert value(**{variable: "false"}) is False
    assert value(f"--{flag}=false", **{variable: "true"}) is False


def test_flag_beats_environment(parse):
    options = parse("-node-name", "n2", "-ml-bindport=7000", "--ml-wan-config", **ENVIRONMENT)
    assert options.node_name == "n2"
    assert options.gossip is not None
    assert options.gossip.bind_port == 7000
    assert options.gossip.is_wan


@pytest.mark.parametrize(
    ("arguments", "variable", "expected"),
    [
        ((), "", None),
        ((), "fast", "fast"),
        (("--failover-profile=metallb",), "fast", "metallb"),
    ],
)
def test_failover_profile(parse, arguments, variable, expected):
    options = parse(*arguments, **ENVIRONMENT, FERROLB_FAILOVER_PROFILE=variable)
    assert options.gossip.failover_profile == expected


def test_failover_time(parse):
    assert parse("--failover-time=3s", **ENVIRONMENT).gossip.failover_times == (3, 3)
    assert parse(**ENVIRONMENT, FERROLB_FAILOVER_TIME="500ms").gossip.failover_times == (0.5, 0.5)


@pytest.mark.rule("C-11")
@pytest.mark.parametrize(
    ("arguments", "variable", "expected"),
    [
        ((), "60", 60),
        (("--gratuitous-arp-interval=0",), "60", 0),
        (("--gratuitous-arp-interval", "5"), "0", 5),
        ((), "0", 0),
        (("--gratuitous-arp-interval=2147483647",), "", 2147483647),
    ],
)
def test_refresh_interval(parse, arguments, variable, expected):
    environment = {**ENVIRONMENT, "METALLB_GRATUITOUS_ARP_INTERVAL": variable}
    assert parse(*arguments, **environment).refresh_s == expected


@pytest.mark.rule("C-11")
@pytest.mark.parametrize("value", ["-1", "x", "2147483648", "1.5"])
def test_bad_refresh_interval_of_the_environment_ends_the_program(value):
    environment = {**ENVIRONMENT, "METALLB_GRATUITOUS_ARP_INTERVAL": value}
    result = CliRunner(env=environment).invoke(root, ["speaker"])
    assert result.exit_code == 2
    assert "METALLB_GRATUITOUS_ARP_INTERVAL" in result.output


def test_booleans_take_no_separate_word(parse):
    assert not parse("--ignore-exclude-lb=false", **ENVIRONMENT).ignores_exclude_label
    assert parse("-ignore-exclude-lb", **ENVIRONMENT).ignores_exclude_label


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"METALLB_NODE_NAME": ""}, "METALLB_NODE_NAME"),
        ({"METALLB_ML_BIND_PORT": "http"}, "'http' is not a port number"),
        ({"METALLB_ML_BIND_PORT": "0"}, "'0' is not a port number"),
        ({"METALLB_ML_BIND_PORT": "65536"}, "'65536' is not a port number"),
        ({"METALLB_ML_BIND_ADDR": "node-1"}, "'node-1' is not an IP address"),
    ],
)
def test_bad_value_ends_with_1_and_says_which(changes, problem):
    result = CliRunner(env={**ENVIRONMENT, **changes}).invoke(root, ["speaker"])
    assert result.exit_code == 1
    assert problem in result.output


def test_unknown_flag_ends_with_2():
    result = CliRunner(env=ENVIRONMENT).invoke(root, ["speaker", "--no-such-flag"])
    assert result.exit_code == 2
    assert "--no-such-flag" in result.output


@pytest.mark.parametrize(
    "flag",
    [
        "--host=10.0.0.1",
        "--config=config",
        "--enable-pprof",
        "--pprof-bind-address=:6060",
        "--bgp-debounce-timeout=3000",
        "--frrk8s-namespace=frr",
        "--tls-min-version=VersionTLS13",
        "--metrics-cert-dir=/certs",
    ],
)
def test_flags_of_other_releases_are_accepted(parse, flag):
    assert parse(flag, **ENVIRONMENT).node_name == "n1"


def test_help_names_the_variables_and_has_examples():
    output = CliRunner().invoke(root, ["speaker", "--help"]).output
    assert "METALLB_ML_SECRET_KEY_PATH" in output
    assert "Examples:" in output
    assert "--config" not in output


def test_manifest_of_metallb_0_13_hands_over_the_secret_itself(parse):
    older = {**ENVIRONMENT, "METALLB_ML_SECRET_KEY_PATH": "", "METALLB_ML_SECRET_KEY": "s3cret"}
    gossip = parse(**older).gossip
    assert gossip is not None
    assert (gossip.secret_folder, gossip.secret) == (None, b"s3cret")
    assert "s3cret" not in repr(gossip)


def test_peers_that_say_nothing_of_themselves_are_trusted_on_request(parse):
    for flags, trusted in (((), False), (("--ml-peers-prefer",), True)):
        gossip = parse(*flags, **ENVIRONMENT).gossip
        assert gossip is not None
        assert gossip.peers_prefer is trusted


def test_secret_is_no_flag_that_the_help_offers():
    names = {option for param in command.params for option in param.opts}
    assert "--ml-secret-key" in names  # MetalLB 0.13 has it, but it shows in the process list
    hidden = {
        param.opts[0]
        for param in command.params
        if isinstance(param, click.Option) and param.hidden
    }
    assert "--ml-secret-key" in hidden
