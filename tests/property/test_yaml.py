"""kubectl and `ferrolb plan -f` get the same YAML, and must read the same values or both refuse."""

import json
import random

import pytest
from tests.support.repetitions import examples

from ferrolb.diagnostics.collect import CollectError
from ferrolb.diagnostics.collect.documents import parse_documents

pytestmark = pytest.mark.rule("PLAN-2")

HEAD = "apiVersion: example.org/v1\nkind: Sample\nmetadata: {name: a}\n"
WORDS = ("y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan", "inf")
PIECES = (*"00011789._+-:eE", "0x", "0o", "0X", "0B", "f", "59", "64512", "e+09", str(2**63))
KNOWN = (
    *("64512:10", "22:00", "4.200000001e+09", "=", "1234e56", "1e999", "~", "<<", "0b101", "1.10"),
    *("2026-01-02", "2026-13-45", "2026-01-02 03:04:05", "2026-01-02T03:04:05.10Z", ".5_5", "1٣"),
    *(
        "0x" + "f" * 16,
        "+0x" + "f" * 16,
        "0x" + "f" * 17,
        "9" * 5000,
        "10.0.0.1",
        "1:2:3:4:5:6:7:8",
    ),
    *("!!str 1", "!!int '1'", "!!float 1", "!own 1", "! 1", "!!binary YQ==", "'n'", "!!set {a}"),
)


def comparable(value):
    """Tell 1 from true and from 1.0; beyond 2**53, kubectl's own output is not exact."""
    is_large = isinstance(value, int | float) and abs(value) > 2**53
    return json.dumps(float(value) if is_large else value, sort_keys=True)


@pytest.fixture
def read(kubectl, tmp_path):
    def read(data):
        """Return the `spec` of each object for kubectl and for us; None for a refusal."""
        (path := tmp_path / "input.yaml").write_bytes(data)
        done = kubectl.run("label", "--local", f"-f{path}", "a=b", r'-ojsonpath={@}{"\n"}')
        theirs = [json.loads(line) for line in done.stdout.splitlines()]
        is_refused = done.returncode or any("apiVersion" not in obj for obj in theirs)  # by apply
        try:
            ours = [obj.get("spec") for obj in parse_documents(data, "input", is_typed=True)]
        except CollectError:
            ours = None
        return None if is_refused else [obj["spec"] for obj in theirs], ours

    return read


def test_scalars(read):
    draw = random.Random(1)
    made = ("".join(draw.choices(PIECES, k=draw.randint(1, 6))) for _ in range(examples(30_000)))
    cases = (str.lower, str.upper, str.title, lambda word: word.title().swapcase())
    texts = {*KNOWN, *(case(word) for word in WORDS for case in cases), *made}
    texts = sorted(text for text in texts if not text.endswith(":"))
    [theirs], [ours] = read((HEAD + "spec:\n" + "".join(f"- {text}\n" for text in texts)).encode())
    rows = zip(texts, map(comparable, theirs), map(comparable, ours), strict=True)
    assert [row for row in rows if row[1] != row[2]] == []
    assert {str, int, float, bool, type(None)} <= set(map(type, ours))


ONE = HEAD + "spec: 1\n"
ACCEPTED = {
    "anchor defined twice": HEAD + "spec: [&a 1, *a, &a {b: 2}, *a]",
    "merge keys": HEAD + "spec: [&a {a: 1}, &b {a: 2, b: 2}, {a: 0, <<: *a}, {<<: [*a, *b], b: 3}]",
    "keys": HEAD + "spec: {n: 1, 010: 2, 1.50: 3, a: 4, a: 5, '<<': 6, 2026-01-02: 7, =: 8}",
    "byte order marks": f"\ufeff{ONE}---\n\ufeff{ONE}".replace("\n", "\r\n"),
    "separators": f"---\n---\n# none\n--- # next\n{ONE}---#\n{ONE}...\n---",
    "block at the end": HEAD + "spec: |\n  zebra",
    "Latin-1": f"# B\xfcro\n{ONE}".encode("latin-1"),
    "UTF-16": f"{ONE}---\n{ONE}".encode("utf-16"),
    "JSON": '{"apiVersion": "a.org/v1", "kind": "A", "metadata": {"name": "a"}, "spec": 4.2e9}',
}
REFUSED = {
    "byte order mark after the first separator": f"---\n\ufeff{ONE}",
    "anchor of another document": f"{HEAD}spec: &a 1\n---\n{HEAD}spec: *a",
    "alias in its anchor": HEAD + "spec: &a [*a]",
    "long separator": f"{ONE}-----\n{ONE}",
    "infinity": HEAD + "spec: .inf",
    "template": HEAD + "spec: {{ .Values.a }}",
    "merge of text": HEAD + "spec: {<<: a}",
    "wrong tag": HEAD + "spec: !!int a",
}


@pytest.mark.parametrize("name", ACCEPTED | REFUSED)
def test_files(read, name):
    data = (ACCEPTED | REFUSED)[name]
    theirs, ours = read(data if isinstance(data, bytes) else data.encode())
    assert comparable(ours) == comparable(theirs)
    assert (theirs is None) == (name in REFUSED)
