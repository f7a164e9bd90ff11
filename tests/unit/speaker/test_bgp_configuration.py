"""Which routers a speaker talks to while frr-k8s may still do so for the same node."""

import json
from typing import Any

from structlog.testing import capture_logs
from tests.support.announcing import A
from tests.support.config_objects import NAMESPACE, parse
from tests.support.routing import peer_object

from ferrolb.decisions.config import BgpConfig
from ferrolb.platform.kube import ObjectKey, decode_raw
from ferrolb.platform.net import InterfaceMonitor
from ferrolb.speaker.bgp.configuration import BgpConfiguration
from ferrolb.speaker.bgp.own_values import OwnValues
from ferrolb.speaker.options import SpeakerOptions
from ferrolb.speaker.watches import Watches

LEFT = f"metallb-{A}"


class Speaker:
    """BGP's configuration, fed as by its watches."""

    def __init__(self, bgp_type: str = "") -> None:
        self.watches = Watches()
        self.config = BgpConfig()
        self._version = 0
        options = SpeakerOptions(namespace=NAMESPACE, node_name=A, bgp_type=bgp_type)
        monitor = InterfaceMonitor(lambda _: None)
        self._configuration = BgpConfiguration(
            options=options,
            own_values=OwnValues(options, self.watches, monitor, is_down=lambda _: False),
            watches=self.watches,
            put_in_force=self._put_in_force,
        )

    def _put_in_force(self, config: BgpConfig) -> None:
        self.config = config

    def put(self, obj: Any) -> None:
        self._version += 1
        metadata = {**obj["metadata"], "resourceVersion": str(self._version)}
        is_peer = obj.get("kind") == "BGPPeer"
        cache = self.watches.bgp_peers if is_peer else self.watches.frr_configurations
        cache.put(decode_raw(json.dumps({**obj, "metadata": metadata}).encode()))

    def dialled(self) -> list[str]:
        """Return the peers in force after a pass, which also says what there is to say."""
        self.errors = self._configuration.load(
            self.watches.configuration_objects(), parse(), self.config.accepted
        )
        self.condition = self._configuration.condition()
        return [peer.name for peer in self.config.peers]


def left(*addresses: str) -> dict[str, Any]:
    neighbors = [{"address": address, "port": 179} for address in addresses]
    return {
        "metadata": {"name": LEFT, "namespace": NAMESPACE},
        "spec": {"bgp": {"routers": [{"asn": 64512, "neighbors": neighbors}]}},
    }


def test_a_router_that_frr_k8s_still_talks_to_is_dialled_once_that_is_over() -> None:
    speaker = Speaker()
    speaker.put(peer_object("both", "10.99.0.1"))
    speaker.put(peer_object("ours", "10.99.0.2"))
    speaker.put(left("10.99.0.1"))
    with capture_logs() as lines:
        assert speaker.dialled() == ["ours"]
        assert speaker.dialled() == ["ours"]
    assert speaker.condition is not None
    assert not speaker.condition.is_true
    [line] = lines
    assert line["log_level"] == "warning"
    assert "BGPPeer both" in line["reason"]
    assert line["reason"].endswith(f"-n {NAMESPACE} {LEFT}")
    speaker.watches.frr_configurations.remove(ObjectKey(NAMESPACE, LEFT), "")
    assert speaker.dialled() == ["both", "ours"]
    assert speaker.condition.is_true


def test_with_frr_k8s_that_object_is_the_speaker_s_own() -> None:
    speaker = Speaker("frr-k8s")
    speaker.put(peer_object("both", "10.99.0.1"))
    speaker.put(left("10.99.0.1"))
    assert speaker.dialled() == ["both"]


def test_a_password_is_missed_only_once_secrets_are_listed() -> None:
    speaker = Speaker()
    speaker.put(peer_object("plain", "10.99.0.1"))
    speaker.put(peer_object("signed", "10.99.0.2", passwordSecret={"name": "key"}))
    assert speaker.dialled() == ["plain"]
    assert speaker.errors == ()
    speaker.watches.secrets.synced.set()
    assert speaker.dialled() == ["plain"]
    assert len(speaker.errors) == 1


def test_with_frr_k8s_a_secret_of_the_wrong_type_is_reported() -> None:
    speaker = Speaker("frr-k8s")
    speaker.put(peer_object("signed", passwordSecret={"name": "key"}))
    secret = {"metadata": {"name": "key"}, "type": "Opaque", "data": {"password": "eA=="}}
    speaker.watches.secrets.put(decode_raw(json.dumps(secret).encode()))
    speaker.watches.secrets.synced.set()
    assert speaker.dialled() == []
    assert "kubernetes.io/basic-auth" in repr(speaker.errors)


def test_a_running_peer_that_gains_a_secret_stays_until_secrets_are_listed() -> None:
    speaker = Speaker()
    speaker.put(peer_object())
    assert speaker.dialled() == ["router"]
    speaker.put(peer_object(passwordSecret={"name": "misspelt"}))
    assert speaker.dialled() == ["router"]
    speaker.watches.secrets.synced.set()
    assert speaker.dialled() == ["router"]
