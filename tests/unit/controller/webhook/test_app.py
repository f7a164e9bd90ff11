"""What the webhooks answer when something takes too long, or the API fails them."""

import asyncio
import json
from typing import Any

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.support.webhook_caller import NAMESPACE, review

from ferrolb.controller.webhook.app import WebhookApp
from ferrolb.controller.webhook.existing import PATIENCE_S, ExistingError

POOLS = "/validate-metallb-io-v1beta1-ipaddresspool"
BAD = {"metadata": {"name": "p", "namespace": NAMESPACE}, "spec": {"addresses": ["?"]}}


class Existing:
    """Stands for the API: there is nothing, or it fails."""

    def __init__(self, error: str = "") -> None:
        self._error = error

    async def read(self, kinds: Any) -> dict[str, Any]:
        if self._error:
            raise ExistingError(self._error)
        return {kind: [] for kind in kinds}


async def ask(app: WebhookApp, body: Any) -> Any:
    """Return the response to one question."""
    sent: list[Any] = []

    async def receive() -> Any:
        return {"type": "http.request", "body": json.dumps(body).encode()}

    async def send(message: Any) -> None:
        sent.append(message)

    await app({"type": "http", "path": POOLS, "method": "POST"}, receive, send)
    return json.loads(sent[1]["body"])["response"]


def asked(app: WebhookApp, body: Any) -> Any:
    return asyncio.run(ask(app, body))


def test_slow_reads_and_an_endless_validation_end_before_the_api_server_gives_up(monkeypatch):
    api_server_waits_s = 10

    class TwoSlowReads(Existing):
        async def read(self, kinds):
            await asyncio.sleep(2 * PATIENCE_S)
            return await super().read(kinds)

    async def main():
        app = WebhookApp(TwoSlowReads(), namespace=NAMESPACE)
        response = await asyncio.wait_for(ask(app, review(BAD)), api_server_waits_s)
        assert "in time" in response["warnings"][0]

    monkeypatch.setattr(asyncio, "to_thread", lambda _: asyncio.Event().wait())
    run_virtual(main())


@pytest.mark.parametrize(("validation_s", "is_allowed"), [(30.0, False), (0.0, True)])
def test_what_cannot_be_judged_in_time_is_allowed_with_a_warning(
    validation_s: float, is_allowed: bool
) -> None:
    response = asked(
        WebhookApp(Existing(), namespace=NAMESPACE, validation_s=validation_s), review(BAD)
    )
    assert response["allowed"] is is_allowed
    assert any("in time" in text for text in response.get("warnings", ())) is is_allowed


def test_a_list_that_fails_is_named_after_its_cause() -> None:
    text = "no answer in 4 s\nfailed to get existing IPAddressPool objects"
    response = asked(WebhookApp(Existing(text), namespace=NAMESPACE), review(BAD))
    assert response["status"]["message"] == text
