"""What `ferrolb gather` removes, and what the other commands need it to keep."""

import json

import pytest
from tests.support.saved import gathered

from ferrolb.diagnostics.collect.redaction import redact_line


def daemon(**container):
    template = {"spec": {"containers": [container]}}
    if container.get("image") == "ferrolb":
        template["metadata"] = {"labels": {"component": "speaker"}}
    return {"kind": "DaemonSet", "spec": {"template": template}}


def annotated(kind, key, value):
    return {"kind": kind, "metadata": {"annotations": {key: value}}}


SECRET = [
    {
        "kind": "FRRConfiguration",
        "spec": {"bgp": {"routers": [{"neighbors": [{"password": "hush"}]}]}},
    },
    {"kind": "FRRConfiguration", "spec": {"raw": {"rawConfig": "key-string hush"}}},
    {"kind": "ConfigMap", "data": {"kubeconfig.conf": "client-key-data: hush"}},
    *(
        {"kind": "Event", "source": {"component": "metallb-speaker"}, "message": message}
        for message in ('cannot apply {"password":"hush"}', "GET https://a:hush@b/c?d=hush")
    ),
    annotated("Service", "example.com/metallb-hook", "hush"),
    {
        "kind": "ValidatingWebhookConfiguration",
        "webhooks": [{"clientConfig": {"url": "https://a:hush@b/?hush"}}],
    },
    annotated("BGPPeer", "objectset.rio.cattle.io/applied", "H4sIhush"),
    annotated("Deployment", "kubernetes.io/change-cause", "kubectl set env A=hush"),
    annotated("Service", "example.com/api-token", "hush"),
    annotated("Service", "example.com/check", "https://a:hush@b"),
    daemon(image="ferrolb", args=["--ml-secret-key=hush"]),
    daemon(image="ferrolb", command=["sh", "-c", "exec /speaker -ml-secret-key hush"]),
    daemon(image="ferrolb", env=[{"name": "HTTPS_PROXY", "value": "a:hush@b"}]),
    daemon(image="kube-vip", env=[{"name": "bgp_peers", "value": "192.0.2.1:64512:hush"}]),
    daemon(image="kube-router", args=["--peer-router-passwords=hush", "--pw", "hush"]),
    daemon(image="web", livenessProbe={"httpGet": {"httpHeaders": [{"value": "hush"}]}}),
    daemon(image="web", lifecycle={"preStop": {"exec": {"command": ["login", "hush"]}}}),
]


@pytest.mark.parametrize("obj", SECRET)
def test_secret_is_removed_also_from_the_copy_of_kubectl(obj):
    copy = annotated(
        obj["kind"], "kubectl.kubernetes.io/last-applied-configuration", json.dumps(obj)
    )
    assert "hush" not in json.dumps(gathered([obj, copy]))


@pytest.mark.parametrize(
    "obj",
    [
        {"kind": "BGPPeer", "spec": {"password": "", "passwordSecret": {"name": "router"}}},
        {"kind": "ConfigMap", "data": {"config.conf": "mode: ipvs\nstrictARP: false"}},
        annotated("Service", "metalb.io/loadBalancerIPs", "192.0.2.1, 2001:db8::1"),
        annotated("IPAddressPool", "ferrolb.io/exclude", "192.0.2.1 \u2013 192.0.2.9"),
        daemon(image="ferrolb", args=["--lb-class", "a/b", "--ml-secret-key-path=/etc/ml"]),
        daemon(image="ferrolb", env=[{"name": "METALLB_ML_SECRET_KEY_PATH", "value": "/etc/ml"}]),
        daemon(image="kube-vip", env=[{"name": "svc_enable", "value": "true"}]),
        daemon(args=["--run-router=true"]),
        daemon(image="ferrolb", args=["--lb-class=a, b", "--restart-grace", "10 min"]),
    ],
)
def test_what_answers_depend_on_is_kept(obj):
    assert gathered([obj]) == [{"metadata": {}, **obj}]


@pytest.mark.parametrize(
    "line", ['Password: (string) (len=4) \\"hush\\"', "neighbor 192.0.2.1 password hush"]
)
def test_password_in_the_log_of_another_program_is_cut_off(line):
    assert "hush" not in redact_line(line)
