"""The example in the manual produces the routes that the manual shows."""

import re
from pathlib import Path

import yaml
from tests.support.announcing import make_view
from tests.support.builders import make_pool, make_service
from tests.support.config_objects import pool_object
from tests.support.routing import judge, parse_routing

from ferrolb.decisions.announce import routes_by_peer

PAGE = Path(__file__).parents[4] / "docs" / "bgp.md"


def test_the_example_produces_the_listed_routes() -> None:
    found = re.search(r"```yaml\n(.*?)```(.*?)```text\n(.*?)```", PAGE.read_text(), re.DOTALL)
    assert found is not None
    objects, sentence, table = found.groups()
    *addresses, network = re.findall(r"\d[\d./]+\d", sentence)
    bgp = parse_routing(*yaml.safe_load_all(objects), pools=[pool_object("pool", network)])
    view = make_view(pools=[make_pool("pool", network)])
    decisions = [judge(bgp, make_service(status=ip), view=view) for ip in addresses]
    rows = [
        [
            peer,
            str(one.prefix),
            str(one.local_pref or "-"),
            ",".join(map(str, one.communities)) or "-",
        ]
        for peer, routes in routes_by_peer((each.routes for each in decisions), bgp.peers).items()
        for one in routes
    ]
    assert sorted(rows) == [line.split() for line in table.splitlines()[1:]]
