"""`ferrolb vip manifest` and `key`. The program checks its flags as `manifest` does."""

import pytest
import yaml
from click.testing import CliRunner

from ferrolb.cli.root import root

GOOD = "--address=192.0.2.10 --peer=192.0.2.11"


def manifest(flags):
    return CliRunner().invoke(root, ["vip", "manifest", "--image=image", *flags.split()])


def test_the_pod_has_the_flags_and_only_the_files_that_they_name():
    flags = f"{GOOD} --peer=192.0.2.12 --listen=[::]:80 --client-cert=/c.pem --client-key=/c.pem"
    spec = yaml.safe_load(manifest(flags).output)["spec"]
    (container,) = spec["containers"]
    assert container["args"] == ["vip", *flags.split()]
    assert container["readinessProbe"]["httpGet"] == {"host": "::1", "port": 80, "path": "/readyz"}
    assert (spec["priority"], container["resources"]["requests"]["cpu"]) == (2000001000, "200m")
    paths = [volume["hostPath"]["path"] for volume in spec["volumes"]]
    assert paths == ["/etc/ferrolb/vip.key", "/etc/kubernetes/pki/ca.crt", "/c.pem"]


def test_with_a_hash_each_other_pod_has_another_name_and_waits_for_the_old_one():
    changes = ("", "", "--image=other", "--peer=192.0.2.12")
    pods = [yaml.safe_load(manifest(f"{GOOD} --append-hash {one}").output) for one in changes]
    plain = yaml.safe_load(manifest(GOOD).output)
    assert pods[0] == pods[1]
    assert len({pod["metadata"]["name"] for pod in pods}) == 3
    assert pods[0]["spec"]["containers"][0]["args"] == ["vip", "--wait-for-ports=60", *GOOD.split()]
    assert pods[0]["metadata"] | {"name": "ferrolb-vip"} == plain["metadata"]


@pytest.mark.parametrize(
    ("flags", "words"),
    [
        ("", "with --address"),
        ("--address=192.0.2.10", "with --peer"),
        ("--address=192.0.2.10/24", "write one such as"),
        ("--address=ff02::1", "a special address"),
        (f"{GOOD} --address=192.0.2.9", "one --address for each"),
        (f"{GOOD} --peer=2001:db8::1", "the same IP family"),
        (f"{GOOD} --peer=192.0.2.10", "choose an unused address"),
        (f"{GOOD} --client-key=k", "give --client-cert"),
        (f"{GOOD} --bgp-peer=192.0.2.1", "together"),
        (f"{GOOD} --api-server=192.0.2.10:6443", "this node's own server"),
    ],
)
def test_wrong_input_gets_its_remedy(flags, words):
    result = manifest(flags)
    assert result.exit_code
    assert words in result.output.splitlines()[-1]


def test_each_key_is_new():
    keys = {CliRunner().invoke(root, ["vip", "key"]).output for _ in range(2)}
    assert [len(bytes.fromhex(key)) for key in keys] == [32, 32]
