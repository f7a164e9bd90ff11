"""py-spy's recording of a whole benchmark, reduced to FerroLB's programs."""

from bench.profiling import by_program, main, table
from click.testing import CliRunner

BENCH = 'process 1:"python -m bench --case=controller";'
RECORDING = [
    BENCH + "measure (controller.py:15) 50",
    BENCH + 'process 2:"python -m ferrolb devserver";serve (server.py:1) 50',
    BENCH + 'process 3:"python -m ferrolb speaker --node-name=n1";run (a.py:1);run (a.py:1) 1',
    BENCH + 'process 4:"python -m ferrolb speaker --node-name=n2";run (a.py:1);elect (b.py:2) 3',
]


def test_all_speakers_count_together_and_a_recursive_function_once():
    programs = by_program(RECORDING)
    assert list(programs) == ["speaker"]
    assert list(table(programs["speaker"], top=5))[1:] == [
        " 75.0%   75.0%  elect (b.py:2)",
        " 25.0%  100.0%  run (a.py:1)",
    ]


def test_an_unknown_phase_is_refused_before_the_case_runs():
    result = CliRunner().invoke(main, ["speakers", "--phase=boot"])
    assert result.exit_code == 2
    assert "choose from: all, create, move, start" in result.output
