"""What the fault gate takes as a rule, which requests a rule is about, how often it acts."""

import asyncio
from typing import Any

import pytest

from ferrolb.platform.runtime import StartupError
from ferrolb.sandbox.devserver.faults.gate import Caller, FaultGate, check_reach
from ferrolb.sandbox.devserver.faults.rules import (
    MAX_DELAY_S,
    MAX_RULES,
    FaultRule,
    FaultRuleError,
    FaultTable,
    Refuse,
    WatchEnd,
    parse_rule,
)

END = {"type": "WatchEnd"}


@pytest.mark.parametrize(
    ("document", "text"),
    [
        ([], "rule: "),
        ({}, "action: Required value"),
        ({"action": END, "time": 1}, "time: Forbidden: unknown field"),
        ({"action": END, "match": {"verb": []}}, "match.verb: Forbidden: unknown field"),
        ({"action": {**END, "code": 410}}, "action.code: Forbidden: unknown field"),
        ({"action": {"type": "Delay"}}, "action.seconds: Required value"),
        ({"action": {"type": "Boom"}}, "action.type: "),
        ({"action": {"type": "Delay", "seconds": MAX_DELAY_S + 1}}, "action.seconds: "),
        ({"action": {"type": "Refuse", "code": 404}}, "action.code: "),
        (
            {"action": {"type": "Refuse", "code": 410, "retryAfterSeconds": 1}},
            "action: Forbidden: retryAfterSeconds is for the codes 429 and 503 only",
        ),
        ({"action": END, "match": {"verbs": ["gett"]}}, "match.verbs[0]: "),
        ({"action": END, "match": {"name": "x" * 254}}, "match.name: "),
        ({"action": END, "probability": float("nan")}, "probability: "),
        ({"action": END, "probability": 0}, "probability: "),
        ({"action": END, "times": 0}, "times: "),
        ({"action": END, "seed": True}, "seed: "),
        (
            {"action": END, "match": {"verbs": ["get"]}},
            "rule: Forbidden: the action is for watches",
        ),
    ],
)
def test_what_is_no_rule_is_refused_by_the_fields_path(document, text):
    with pytest.raises(FaultRuleError) as refused:
        parse_rule(document)
    assert str(refused.value).startswith(text)


def table_with(*rules: FaultRule) -> FaultTable:
    table = FaultTable()
    for rule in rules:
        table.add(rule, now=0.0)
    return table


def test_rules_that_have_ended_make_room_and_others_do_not():
    table = table_with(*[FaultRule(action=WatchEnd(), seconds=10.0)] * (MAX_RULES - 1))
    table.add(FaultRule(action=WatchEnd()), now=0.0)
    assert table.add(FaultRule(action=WatchEnd()), now=9.0) is None
    assert table.add(FaultRule(action=WatchEnd()), now=10.0) == str(MAX_RULES + 1)
    assert len(table.keys()) == MAX_RULES
    assert not table.remove("1")
    assert table.remove("2")
    assert not table.remove("2")


@pytest.mark.parametrize("host", ["127.0.0.1", "127.9.9.9", "::1", "localhost"])
def test_loopback_is_where_a_gate_may_stand(host):
    check_reach(host)


@pytest.mark.parametrize("host", ["", ".".join("0000"), "::", "192.0.2.1", "example.org"])
def test_no_gate_where_others_could_reach_it(host):
    with pytest.raises(StartupError, match="loopback"):
        check_reach(host)


class Answer:
    """What a gate before an API that answers nothing says to a request."""

    def __init__(self, gate: FaultGate, method: str, path: str, authorization: str = "") -> None:
        self.code, self.body = 0, b""
        scope = {
            "type": "http",
            "method": method,
            "path": path,
            "query_string": b"",
            "headers": [(b"authorization", authorization.encode())],
        }
        asyncio.run(gate(scope, self._receive, self._send))

    async def _receive(self) -> dict[str, Any]:
        return {"type": "http.request", "body": b"", "more_body": False}

    async def _send(self, message: Any) -> None:
        self.code = message.get("status", self.code)
        self.body += message.get("body", b"")


async def no_api(scope: Any, receive: Any, send: Any) -> None:
    await send({"type": "http.response.start", "status": 299, "headers": []})
    await send({"type": "http.response.body", "body": b""})


def identify(authorization: str | None) -> Caller | None:
    callers = {"boss": True, "guest": False}
    if authorization not in callers:
        return None
    return Caller(name=authorization, is_administrator=callers[authorization])


def test_what_is_no_request_on_a_resource_is_not_looked_at():
    gate = FaultGate(no_api, identify)
    gate._table.add(FaultRule(action=Refuse(code=500)), now=0.0)
    assert Answer(gate, "GET", "/healthz").code == 299
    assert Answer(gate, "GET", "/ferrolb/faultsx").code == 299
    assert Answer(gate, "HEAD", "/api/v1/nodes").code == 299
    assert Answer(gate, "GET", "/api/v1/nodes").code == 500
    assert Answer(gate, "GET", "/api/v1/nodes/a").code == 500
