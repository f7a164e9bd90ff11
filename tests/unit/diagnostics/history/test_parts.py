"""The past of a Service that has a node for each address, or whose only address changes."""

from tests.support.past import FAILOVER, ask, line


def record(time, ip, node, **fields):
    inputs = {"flags": "partial", "nodes": {"n1": "", "n2": "", "n3": ""}}
    about = {"kind": "layer2", "by": node, "to": node, "pool": "lan", "inputs": inputs}
    return line(time, **about | fields, services=[f"shop/web {ip}"])


def test_another_address_on_another_node_is_no_move(tmp_path):
    failure = {"from": "n2", "inputs": FAILOVER["inputs"] | {"flags": "partial"}}
    (tmp_path / "speaker.log").write_text(
        record("03:00:00", "192.0.2.1", "n3")
        + record("03:05:00", "192.0.2.2", "n2")
        + record("03:14:07", "192.0.2.2", "n1", **failure)
    )
    first, second = (
        ask("shop/web", "--from", tmp_path, f"--at=2025-01-15T{time}Z")["verdict"]
        for time in ("03:05", "03:14")
    )
    assert "was announced by n2 (192.0.2.2)" in first
    assert "moved from n2 to n1 (192.0.2.2), because" in second


def test_an_earlier_releases_record_of_a_new_address_is_not_about_a_second_one(tmp_path):
    lost = line("03:00:00", **FAILOVER | {"to": "", "reason": "noEndpoints"})
    found = line("03:14:07", **FAILOVER | {"from": "", "services": ["shop/web 192.0.2.2"]})
    (tmp_path / "speaker.log").write_text(lost + found)
    verdict = ask("shop/web", "--from", tmp_path, "--at=2025-01-15T03:14Z")["verdict"]
    assert verdict.endswith("shop/web was announced by n1, because an endpoint was ready.")
