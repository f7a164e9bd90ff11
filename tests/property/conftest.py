from tests.programs.fixtures import memory_hosts  # noqa: F401 - a fixture
