"""An API server falls silent, and another answers at once from a backup, in hurried time.

A controller was about to give the pool's only address to `waiting`, because `restored` had been
deleted. `FOLDER` prints which Services have it in each of the following 30 seconds, and last after
`restored` is deleted again.
"""

import asyncio
import json
import ssl
import sys
from dataclasses import replace
from pathlib import Path

import httpx2
from cutting_relay import front_of
from http2_front import Http2Front
from returning_api import WRITES, HurriedLoop, run_program

from ferrolb.platform.pki import write_kubeconfig
from ferrolb.platform.telemetry import configure_logging
from ferrolb.sandbox.devserver import DevServerOptions, Endpoint, serve

POOLS = "/apis/metallb.io/v1beta1/namespaces/metallb-system/ipaddresspools"
SERVICES = "/api/v1/namespaces/default/services"


async def main(folder: Path) -> list[list[str]]:
    found: asyncio.Future[Endpoint] = asyncio.get_running_loop().create_future()
    options = DevServerOptions(kubeconfig=None, has_faults=True)
    server = asyncio.create_task(serve(options, ready=found.set_result))
    endpoint = await found
    front, entry = front_of(endpoint)
    http = httpx2.AsyncClient(
        base_url=endpoint.url,
        headers={"Authorization": f"Bearer {endpoint.token}"},
        verify=ssl.create_default_context(cadata=endpoint.ca_pem),
        trust_env=False,
    )
    async with front, http:
        kubeconfig, url = folder / "kubeconfig", f"https://127.0.0.1:{front.port}"
        write_kubeconfig(replace(entry, url=url, port=front.port, kubeconfig=kubeconfig))
        program = asyncio.create_task(run_program("controller", kubeconfig))
        holders = await restore(http, front, folder)
        program.cancel()
        await asyncio.wait({program})
    server.cancel()
    await asyncio.wait({server})
    return holders


async def restore(http: httpx2.AsyncClient, front: Http2Front, folder: Path) -> list[list[str]]:
    pool, restored, waiting = json.loads((folder / "objects.json").read_text(encoding="utf-8"))
    for path, body in ((POOLS, pool), (SERVICES, restored), (SERVICES, waiting)):
        (await http.post(path, json=body)).raise_for_status()
        await asyncio.sleep(3)
    status = (await http.get(f"{SERVICES}/restored")).json()["status"]
    match = {"userAgentPrefix": "ferrolb", "resource": "services", "verbs": WRITES}
    rule = {"match": match, "action": {"type": "Refuse", "code": 500}}
    refusing = f"/ferrolb/faults/{(await http.post('/ferrolb/faults', json=rule)).json()['id']}"
    await http.delete(f"{SERVICES}/restored")
    await asyncio.sleep(0.1)
    assert (await http.get(refusing)).json()["acted"]
    for connection in front.connections:
        connection.fall_silent()
    await http.delete(refusing)
    made = (await http.post(SERVICES, json=restored)).json()
    await http.put(f"{SERVICES}/restored/status", json=made | {"status": status})
    holders = [await holders_after(1, http) for _ in range(30)]
    await http.delete(f"{SERVICES}/restored")
    return [*holders, await holders_after(1, http)]


async def holders_after(seconds: float, http: httpx2.AsyncClient) -> list[str]:
    await asyncio.sleep(seconds)
    items = (await http.get(SERVICES)).json()["items"]
    return [one["metadata"]["name"] for one in items if one["status"]["loadBalancer"]]


if __name__ == "__main__":
    configure_logging("error", stream=sys.stderr)
    with asyncio.Runner(loop_factory=HurriedLoop) as runner:
        sys.stdout.write(json.dumps(runner.run(main(Path(sys.argv[1])))))
