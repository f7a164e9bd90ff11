"""Names and files as people type and save them, input that is too large, and narrow terminals."""

import json
import subprocess
import sys

import pytest
import yaml
from tests.support.checking import ask
from tests.support.cluster import DEADLINE_S, service
from tests.support.past import FAILOVER, line
from tests.support.serving import save
from tests.support.terminal import in_terminal
from tests.unit.cli.planning import PEER, SHRUNK, YAML, Saved
from tests.unit.diagnostics.explain.saved_objects import OURS, waiting

from ferrolb.model import table_lines


@pytest.fixture
def saved(tmp_path):
    return Saved(tmp_path)


@pytest.fixture
def explain(tmp_path):
    def placed(key):
        namespace, name = key.split("/")
        return waiting(name) | {"metadata": {"namespace": namespace, "name": name}}

    keys = ["shop/web", "shop/cart", "shop/db", "mail/db", "services/web", "shop/lan"]
    path = save(tmp_path, [*OURS, *map(placed, keys)])
    return lambda words: ask("explain", *words.split(), f"--from={path}")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("svc/web", "service default/web"),
        ("Service/web -n shop", "service shop/web"),
        ("svc/shop/web", "service shop/web"),
        ("services/web", "service services/web"),
        ("services/web -n shop", "service shop/web"),
        ("cart", "service shop/cart"),
        ("svc/cart", "service shop/cart"),
        ("service cart", "service shop/cart"),
        ("web", "service default/web"),
        ("lan", "pool lan"),
        ("ipaddresspool.metallb.io/lan", "pool lan"),
        ("node/n1", "node n1"),
        ("ip/10.0.0.8", "address 10.0.0.8"),
    ],
)
def test_a_name_is_understood_as_kubectl_users_type_it(explain, typed, meant):
    assert explain(meant).status != 2
    assert explain(typed) == explain(meant)


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("db", "Did you mean one of mail/db, shop/db?"),
        ("svc/db", "Did you mean one of mail/db, shop/db?"),
        ("cart -n default", "Did you mean shop/cart?"),
        ("default/cart", "Did you mean shop/cart?"),
        ("shpo/cart", "Did you mean shop/cart?"),
        ("shop/crat", "Did you mean shop/cart?"),
        ("n11", "Did you mean node n1?"),
        ("servce web", "Did you mean service?"),
        ("pool/lann", 'did you mean "lan"?'),
    ],
)
def test_a_name_that_is_wrong_or_ambiguous_gets_a_suggestion(explain, typed, hint):
    status, text = explain(typed)
    assert (status, hint in text) == (2, True), text


def test_the_past_takes_kind_and_name_too(tmp_path):
    (tmp_path / "speaker.log").write_text(line("03:14:07", **FAILOVER))
    past = ("--at=2025-01-15T03:14Z", f"--from={tmp_path}")
    assert "shop/web moved" in ask("explain", "svc/web", "-nshop", *past).first
    assert "moved" in ask("explain", "node/n2", *past).first


@pytest.mark.parametrize(
    ("option", "hint"),
    [
        ("--delete=svc/webb", "service/default/web"),
        ("--delete=ipadresspool/lan", "ipaddresspool"),
        ("--drain=n11", "n1"),
    ],
)
def test_a_plan_suggests_names(saved, option, hint):
    status, text = saved.plan(option)
    assert (status, f"Did you mean {hint}?" in text) == (2, True), text


@pytest.mark.parametrize(
    "written",
    [
        *(
            SHRUNK | {"apiVersion": f"{group}/v1beta1"}
            for group in ("metalb.io", "metallb", "metallb.universe.tf", "metal-lb.io")
        ),
        service("web") | {"apiVersion": "core/v1"},
    ],
)
def test_a_misspelt_api_group_is_an_error(saved, written):
    status, text = saved.plan(written)
    assert (status, "has the unknown API group" in text) == (2, True), text


def test_kinds_of_other_projects_are_no_mistakes(saved):
    knative = service("web") | {"apiVersion": "serving.knative.dev/v1"}
    status, text = saved.plan(knative, PEER | {"apiVersion": "projectcalico.org/v3"})
    assert (status, "the effect of the kinds BGPPeer, Service" in text) == (0, True)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ("  name:", "\tname:", "a tab in line 4"),
        ("  namespace:", "\tnamespace:", "a tab in line 5"),
        ("  name:", "\xa0\xa0name:", "NO-BREAK SPACE (U+00A0) in line 4"),
        ("  namespace:", "\xa0 namespace:", "NO-BREAK SPACE (U+00A0) in line 5"),
        ("name: lan", "name:\xa0lan", "NO-BREAK SPACE (U+00A0) in line 4"),
        ("- 192", "-\xa0192", "NO-BREAK SPACE (U+00A0) in line 8"),
        ("spec:", "\u200bspec:", "ZERO WIDTH SPACE (U+200B) in line 6"),
    ],
)
def test_what_only_looks_like_a_space_is_named(saved, old, new, named, encoding):
    status, text = saved.plan(stdin=YAML.replace(old, new).replace("\n", "\r\n").encode(encoding))
    assert (status, named in text) == (2, True), text


def test_a_markdown_fence_is_named(saved):
    assert "Markdown fence" in saved.plan(stdin=f"```yaml\n{YAML}```\n")[1]


def test_tabs_and_odd_spaces_in_text_are_no_mistakes(saved):
    notes = "  annotations:\n    a: 5\xa0km\n    b: |\n      x\n      \ty\n      \xa0z\n    c:\tx\n"
    assert saved.plan(stdin=YAML.replace("spec:", f"{notes}spec:")) == saved.plan(SHRUNK)


def test_a_saved_cluster_may_have_any_text(tmp_path):
    objects = [*OURS, waiting("odd", annotations={"note": "\xa0x"})]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects, allow_unicode=True))
    assert "default/odd has no address" in ask("explain", "odd", f"--from={tmp_path}").first


@pytest.fixture
def overlay(tmp_path):
    """Its pool is in the right namespace only after Kustomize."""
    (folder := tmp_path / "overlay").mkdir()
    (folder / "pool.yaml").write_text(YAML.replace("metallb-system", "other"))
    (folder / "kustomization.yaml").write_text("namespace: metallb-system\nresources: [pool.yaml]")
    return folder


@pytest.mark.parametrize("option", ["-k{}", "-f{}", "-f{}/kustomization.yaml"])
def test_a_kustomization_is_built(saved, overlay, option):
    assert saved.plan(option.format(overlay)) == saved.plan(SHRUNK)


def test_a_kustomization_that_cannot_be_built_is_an_error(saved, overlay, monkeypatch):
    (overlay / "pool.yaml").unlink()
    status, text = saved.plan(f"-k{overlay}")
    assert (status, "Kustomize cannot build" in text, "pool.yaml" in text) == (2, True, True)
    monkeypatch.setenv("PATH", str(overlay))
    assert "neither kubectl nor kustomize" in saved.plan(f"-k{overlay}")[1]


def test_a_url_is_not_taken_for_a_file(saved):
    assert "pipe the file" in saved.plan("-fhttps://127.0.0.1/pool.yaml")[1]


@pytest.mark.parametrize(
    ("words", "limit"),
    [
        ("plan $SAVED -f large.yaml", 32),
        ("plan $SAVED -f /dev/zero", 32),
        ("plan $SAVED -f - </dev/zero", 32),
        ("plan $SAVED -f parts", 32),
        ("plan $SAVED -k parts", 32),
        ("status --from large.yaml", 32),
        ("status --from huge.json", 512),
        ("status --from /dev/zero", 32),
        ("status --from /dev/zero --at 03:14", 32),
        ("status --kubeconfig /dev/zero", 16),
    ],
)
def test_oversized_input_is_refused_with_little_memory(saved, tmp_path, words, limit):
    """The message shows that it was not parsed, which would also exceed the memory."""
    (tmp_path / "parts").mkdir()
    sizes = {"large.yaml": 200, "huge.json": 600} | {f"parts/{n}.yaml": 20 for n in range(20)}
    for name, size in sizes.items():
        with (tmp_path / name).open("w") as file:
            file.write(json.dumps(SHRUNK) if name.endswith(".json") else YAML)
            file.truncate(size << 20)
    (tmp_path / "kubectl").write_text("#!/bin/sh\nexec /bin/cat /dev/zero\n")
    (tmp_path / "kubectl").chmod(0o755)
    done = subprocess.run(
        ["/bin/sh", "-c", f'ulimit -v 195000; exec "$0" -m ferrolb {words}', sys.executable],
        env={"SAVED": saved.option(), "PATH": str(tmp_path)},
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    assert (done.returncode, done.stderr, f" {limit} MiB" in done.stdout) == (2, "", True), done


@pytest.mark.parametrize("columns", [44, 72])
def test_a_table_fits_the_terminal_and_loses_nothing(saved, tmp_path, columns):
    (path := tmp_path / "pool.yaml").write_text(yaml.safe_dump(SHRUNK))
    with in_terminal("plan", saved.option(), f"-f{path}", columns=columns) as terminal:
        assert terminal.finish() == 1
    assert max(map(len, terminal.text.splitlines()[1:])) <= columns
    assert set(terminal.text.split()) == set(saved.plan(SHRUNK)[1].split())


def test_the_last_column_wraps_before_rows_become_blocks():
    rows = [("PEER", "ADDRESS", "CAN"), ("r", "2001:db8::1", "ipv4,ipv6,route-refresh,restart")]
    assert table_lines(rows, width=45) == [
        "PEER  ADDRESS      CAN",
        "r     2001:db8::1  ipv4,ipv6,route-refresh,",
        "                   restart",
    ]
    assert table_lines(rows, width=32) == [
        "PEER     r",
        "ADDRESS  2001:db8::1",
        "CAN      ipv4,ipv6,",
        "         route-refresh,restart",
    ]
