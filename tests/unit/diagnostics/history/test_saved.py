"""`--at` with saved logs in the forms that users have, and with what they lack."""

import gzip
import json

import pytest
from tests.support.past import FAILOVER, ask, ask_status, line

pytestmark = pytest.mark.rule("PAST-1")

MOVE = line("03:14:07", **FAILOVER)
VERDICT = (
    "At 2025-01-15 03:14:07 UTC shop/web moved from n2 to n1, because the speaker on n2 was silent."
)
STAMP = "2025-01-15T03:14:07.123456789Z"
CRI = f"{STAMP} stdout P {MOVE[:99]}\n{STAMP} stderr F x\n{STAMP} stdout F {MOVE[99:]}"
DOCKER = "".join(json.dumps({"log": part}) + "\n" for part in (MOVE[:99], MOVE[99:]))
FILES = {
    "plain": MOVE.encode(),
    "prefix.txt": f"[pod/speaker-a/speaker] {STAMP} {MOVE}".encode(),
    "pods/speaker-a/speaker/speaker/logs/previous.log": f"{STAMP} {MOVE}".encode(),
    "metallb-system_speaker-a_1/speaker/0.log.20250115-040000.gz": gzip.compress(CRI.encode()),
    "a-json.log": DOCKER.encode(),
    "powershell.log": MOVE.replace("\n", "\r\n").encode("utf-16"),
    "bom.log": MOVE.encode("utf-8-sig"),
    "twice.log": b"junk \xff\n" + 2 * MOVE.encode(),
}


@pytest.fixture
def asked(tmp_path):
    def run(text, *words, at="03:14Z"):
        (tmp_path / "speaker.log").write_text(text)
        return ask(*(words or ["shop/web"]), "--from", tmp_path, "--at", at)

    return run


@pytest.mark.parametrize("name", FILES)
def test_each_form_of_a_log_gives_the_same_answer(name, tmp_path):
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_bytes(FILES[name])
    answer = ask_status("--from", tmp_path, "--at", "03:14 UTC")
    assert (answer["verdict"], answer["unknown"], answer["exit"]) == (VERDICT, [], 1)
    assert len(answer["changes"]) == 1


@pytest.mark.parametrize("words", ["web -n shop", "192.0.2.1", "node n2", "n1", "pool lan"])
def test_a_move_is_found_by_each_of_its_names(words, asked):
    assert asked(MOVE, *words.split())["verdict"] == VERDICT


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (MOVE[:150], "damaged records"),
        (MOVE.replace('"to": "n1"', '"to": 1'), "damaged records"),
        (MOVE.replace('"v": 1', '"v": 2'), "newer FerroLB"),
        (f'{{"caller":"main.go:1","level":"info","ts":"{STAMP}"}}', "MetalLB's"),
        (f'{{"caller":"a.py:1","level":"info","ts":"{STAMP}"}}', "0.3 or older"),
        (f'{{"caller":"a.py:1","level":"warn","ts":"{STAMP}"}}', "--log-level=info"),
        ("", "has no log"),
    ],
)
def test_a_log_without_usable_records_is_explained(text, words, asked):
    answer = asked(text)
    assert (answer["exit"], answer["code"]) == (2, "noRecords")
    assert words in answer["verdict"]


def test_a_truncated_archive_is_reported_beside_the_answer(asked, tmp_path):
    (tmp_path / "old.gz").write_bytes(gzip.compress(MOVE.encode())[:40])
    answer = asked(MOVE)
    assert answer["verdict"] == VERDICT
    assert "old.gz cannot be read" in answer["unknown"][0]


def test_times_and_names_without_a_change(asked):
    assert asked(MOVE, at="02:00Z")["code"] == "beforeLogs"
    assert asked(MOVE, "shop/other")["code"] == "notRecorded"
    assert 'only in the namespace "default"' in asked(MOVE, "web")["verdict"]
    later = asked(MOVE, at="04:00Z")
    assert later["exit"] == 0
    assert "Before, at 03:14:07, shop/web moved" in later["verdict"]


def test_a_fault_is_named_until_it_ends(asked):
    lost = line("03:00:00", **FAILOVER | {"to": "", "reason": "noEndpoints"})
    other = line("03:05:00", **FAILOVER | {"services": ["shop/other 192.0.2.2"]})
    answers = [asked(lost + other + MOVE, "lan", at=at) for at in ("03:10Z", "03:20Z")]
    assert [(one["code"], one["exit"]) for one in answers] == [
        ("noEndpoints", 1),
        ("speakerSilent", 0),
    ]


def test_a_fault_of_a_node_ends_when_the_service_is_announced_by_another(asked):
    lost = line("03:00:00", **FAILOVER | {"to": "", "reason": "noEndpoints", "inputs": {}})
    found = line("03:01:00", **FAILOVER | {"from": ""})
    assert asked(lost + found, "node", "n2")["exit"] == 0


def test_the_view_of_an_isolated_node_is_not_reported_as_a_move(asked):
    pairs = [("n1", "n2"), ("n3", "n2"), ("n2", "n1"), ("n2", "n3")]
    text = "".join(line("03:14:06", kind="speaker", by=a, name=b, state="silent") for a, b in pairs)
    alone = {"by": "n2", "from": "n1", "to": "n2", "inputs": {"nodes": {"n1": "silent", "n2": ""}}}
    text += MOVE + line("03:14:07", **FAILOVER | alone | {"services": ["shop/other 192.0.2.2"]})
    assert "moved from n2 to n1, because n2 was cut off" in asked(text)["verdict"]
    assert "also announced by n2" in asked(text, "shop/other")["verdict"]


def reports(*rows):
    return "".join(
        line(at, kind="speaker", by=by, name=name, state=it) for at, by, name, it in rows
    )


N2_IS_SILENT = reports(*(("03:14:07", by, "n2", "silent") for by in ("n1", "n3")))


@pytest.mark.parametrize(("of_n1", "of_n3"), [("03:14:10", "03:14:08"), ("03:14:14", "03:14:22")])
def test_an_isolated_node_may_notice_it_long_after_the_others(asked, of_n1, of_n3):
    alone = reports((of_n1, "n2", "n1", "silent"), (of_n3, "n2", "n3", "silent"))
    text = N2_IS_SILENT + MOVE + alone
    assert "moved from n2 to n1, because n2 was cut off" in asked(text)["verdict"]
    assert "n3 fell silent" not in str(asked(text, "node", "n3"))


@pytest.mark.parametrize("noticed", ["03:14:12", "03:14:15"], ids=["as it wakes", "later"])
def test_a_paused_speaker_that_misses_another_afterwards_was_not_cut_off(asked, noticed):
    back = reports(("03:14:12", "n3", "n2", "back"))
    text = N2_IS_SILENT + MOVE + back + reports((noticed, "n2", "n1", "silent"))
    assert "because the speaker on n2 was silent" in str(asked(text))


def test_a_partition_of_two_nodes_is_not_reported_as_a_measured_outage(asked):
    pairs = [("n1", "n2"), ("n2", "n1")]
    text = "".join(line("03:14:06", kind="speaker", by=a, name=b, state="silent") for a, b in pairs)
    answer = asked(text + MOVE)
    assert "shop/web was also announced by n1" in answer["verdict"]
    assert (answer["exit"], answer["change"]["secondsWithoutAnswer"]) == (1, None)


def test_a_harmless_change_does_not_hide_an_open_fault(asked):
    lost = line("03:00:00", **FAILOVER | {"to": "", "reason": "noEndpoints"})
    other = line("03:14:07", **FAILOVER | {"from": "", "services": ["shop/other 192.0.2.2"]})
    answer = asked(lost + other, "lan")
    assert answer["exit"] == 1
    assert "at 03:00:00, shop/web was no longer announced" in str(answer["causes"])


def test_a_time_before_all_speakers_logs_is_not_reported_as_healthy(asked, tmp_path):
    assigned = line("01:00:00", kind="address", pool="lan", services=FAILOVER["services"])
    (tmp_path / "controller.log").write_text(assigned)
    answer = asked(MOVE, at="02:00Z")
    assert answer["exit"] == 2
    assert "no log of a speaker" in answer["unknown"][0]


def test_a_crash_is_named_although_the_new_node_saw_only_silence(asked):
    crash = line("03:14:06.9", kind="speaker", by="n3", name="n2", state="crashed")
    assert asked(crash + MOVE)["verdict"] == VERDICT.replace("was silent", "had crashed")
