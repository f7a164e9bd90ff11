"""Two speakers that hear each other neither by gossip nor on the segment."""

from tests.support.checking import ask, wait_codes
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.lab import Lab, LabOptions

IP = "192.168.100.1"
BETWEEN_NODES = 'add rule bridge isolated out iifname "p-n*" oifname "p-n*"'
ISOLATE = (
    "add table bridge isolated",
    "add chain bridge isolated out { type filter hook forward priority 0; }",
    f"{BETWEEN_NODES} arp saddr ip 10.99.0.0/24 arp daddr ip 10.99.0.0/24 accept",
    f"{BETWEEN_NODES} ether type arp drop",
)


def test_two_answers_are_reported_while_they_last(tmp_path):
    moving = ("--restart-grace=0",)
    with Lab.up(LabOptions(name="two", root=tmp_path, nodes=2, speaker_arguments=moving)) as lab:
        cluster = LabCluster(folder=tmp_path, kubeconfig=lab.kubeconfig, lab=lab)
        done = lab.exec("sw", ["nft", "; ".join(ISOLATE)])
        assert done.returncode == 0, done.stderr
        cluster.wait_members()
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        web = service("web", ports=({"port": 80, "targetPort": 8080},), selector={"app": "web"})
        cluster.apply(pool("main", f"{IP}/32"), advertisement("main"), web)
        owner = cluster.wait_owner(IP)
        lab.fault("gossip-partition", owner)

        def warnings():
            events = cluster.events("web")
            return [event for event in events if event["reason"] == "severalAnnouncers"]

        def says(*words):
            return ask(*words, "-ojson", f"--kubeconfig={lab.kubeconfig}").text

        event = wait_until("the Service has a warning", warnings)[0]
        assert event["type"] == "Warning"
        assert all(f'"{name}"' in event["message"] for name in (IP, "n1", "n2"))
        cluster.assert_answering(IP, "n1", "n2")
        wait_until("status names the address", lambda: f"keep announcing {IP}" in says("status"))
        assert "severalAnnouncers" in says("explain", "service", "default/web")

        lab.heal("gossip-partition", owner)
        wait_codes(cluster, "status")
        cluster.wait_status("web", cluster.wait_owner(IP))
