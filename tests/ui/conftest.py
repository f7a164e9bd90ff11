"""A browser, and a lab with something of everything. `make test-ui` runs this folder."""

import pytest
from playwright.sync_api import expect
from tests.support.cluster import DEADLINE_S, advertisement, pool, service
from tests.support.lab_cluster import LabCluster, lab_options
from tests.support.serving import running_ui
from tests.ui.browser import chromium

from ferrolb.sandbox.lab import Lab

expect.set_options(timeout=DEADLINE_S * 1000)


@pytest.fixture(scope="package")
def browser():
    with chromium() as running:
        yield running


@pytest.fixture
def page(browser):
    """A page on which no script may fail, and nothing may violate the security policy."""
    with browser.new_context(viewport={"width": 1100, "height": 645}) as context:
        page, errors, messages = context.new_page(), [], []
        page.on("pageerror", lambda error: errors.append(error.message))
        page.on("console", lambda message: messages.append(message.text))
        yield page
    assert errors + [one for one in messages if "Content Security Policy" in one] == []


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    def at(name, ip, **spec):
        annotations = {"metallb.io/allow-shared-ip": ip}
        return service(name, loadBalancerIP=ip, annotations=annotations, selector=app, **spec)

    folder, app = tmp_path_factory.mktemp("lab"), {"app": "web"}
    moving = ("--restart-grace=0",)  # the addresses of a killed speaker move
    with Lab.up(lab_options(name="ui", root=folder, nodes=3, speaker_arguments=moving)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        lab.add_pod("web-1", "n1", labels=app, ports=(53, 80))
        up.apply(
            pool("lan", "10.99.0.226-10.99.0.255", "fd00:99::1:0/112", avoidBuggyIPs=True),
            pool("dmz", "10.99.0.100/32", autoAssign=False),
            advertisement(),
            at("web", "10.99.0.226"),
            at("api", "10.99.0.227"),
            at("git", "10.99.0.228"),
            at("dns-tcp", "10.99.0.235", ports=[{"port": 53}]),
            at("dns-udp", "10.99.0.235", ports=[{"port": 53, "protocol": "UDP"}]),
            at("wiki", "fd00:99::1:1", ipFamilies=["IPv6"]),
            at("mail", "10.99.0.100"),
        )
        up.wait_address("mail")
        up.apply(service("shop", annotations={"metallb.io/address-pool": "dmz"}, selector=app))
        yield up


@pytest.fixture(scope="module")
def ui(cluster):
    # not an option, which would put a temporary path into the commands on the screenshots
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBECONFIG", str(cluster.kubeconfig))
        with running_ui(cluster.folder) as running:
            running.wait_text("", "7 of 8 Services are announced")
            yield running
