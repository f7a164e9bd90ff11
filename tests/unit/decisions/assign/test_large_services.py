"""The largest and the oddest Services that a tenant can write."""

import json
import time

from tests.support.builders import make_pool, make_service
from tests.support.large_services import large_services
from tests.support.world import World

from ferrolb.platform.kube import decode_service, service_from


def test_no_list_or_text_keeps_the_controller_busy():
    w = World().set_pools(make_pool("p", "10.200.0.0/14"))
    for large in large_services():
        large["spec"]["clusterIP"] = "10.96.0.9"
        obj, began = decode_service(json.dumps(large).encode()), time.process_time()
        w.apply(service_from(obj)).apply(service_from(obj))
        assert time.process_time() - began < 5, obj.metadata.name  # several times the usual
    assert "TooManyExternalIPs" in w.reasons("external-ips")
    assert w.apply(make_service()).ips()


def test_no_control_character_reaches_an_event():
    text = "{{ \x1b[2J\u202e }}"
    w = World().set_pools(make_pool()).apply(make_service(ips=text), make_service("b", pool=text))
    assert "placeholder" in w.wait(2).told()[0]
    assert all(event.message.isprintable() for _, event in w.events)
