from dataclasses import replace

from bench.beside import figures_beside
from bench.figures import Case, Measurement, combine
from bench.servers import Server


def result(case, server, services=10_000, requests=None, **figures):
    return Measurement(
        case=case, services=services, figures=figures, requests=requests or {}, server=server
    )


def test_servers_stand_beside_each_other():
    results = combine(
        [
            result(Case.SERVER_LIST, Server.REAL, all_s=0.5, rss_mb=700.0),
            result(Case.SERVER_LIST, Server.DEV, all_s=0.25, rss_mb=150.0),
        ]
    )
    assert figures_beside(results) == [
        "|  | dev API server | kube-apiserver |",
        "|---|---|---|",
        "| in all, s | 0.25 | 0.50 |",
        "| RSS, MB | 150 | 700 |",
    ]


def test_metallb_has_a_column_for_each_size_at_which_it_was_measured():
    results = combine(
        [
            replace(result(Case.CONTROLLER_RESTART, Server.REAL, cpu_s=25.0), is_metallb=True),
            result(Case.CONTROLLER_RESTART, Server.REAL, cpu_s=2.5),
            result(Case.CONTROLLER_RESTART, Server.REAL, services=77, cpu_s=0.5),
        ]
    )
    head, _, cpu = figures_beside(results)
    assert head == "| Services | 77, FerroLB | 10,000, FerroLB | 10,000, MetalLB |"
    assert cpu == "| CPU, s | 0.50 | 2.50 | 25 |"
    assert "MetalLB" not in figures_beside(results[:2])[0]


def test_runs_that_differ_are_shown_with_their_range():
    runs = [result(Case.SERVER_START, Server.DEV, ready_s=one) for one in (0.5, 0.25, 0.75)]
    assert figures_beside(combine(runs))[-1] == "| start → ready, s | 0.50 (0.25-0.75) |"


def test_writes_are_counted_by_resource():
    requests = {
        "GET nodes": 7,
        "WATCH nodes": 1,
        "POST events": 3,
        "POST events (refused)": 2,
        "POST pods": 4,
        "PATCH pods/status": 5,
    }
    run = result(Case.SPEAKER_START, Server.DEV, requests=requests)
    assert figures_beside(combine([run]))[2:] == [
        "| refused writes | 2 |",
        "| writes to events | 3 |",
        "| writes to pods | 9 |",
    ]
