import asyncio
import ssl
from pathlib import Path

import click
import pytest

from ferrolb.cli.controller import command as controller
from ferrolb.cli.flags import ControllerFlags, SpeakerFlags
from ferrolb.cli.metrics_options import metrics_of
from ferrolb.cli.speaker import command as speaker
from ferrolb.platform.kube import ForbiddenError
from ferrolb.platform.runtime import TlsOptions

POD = {"KUBERNETES_SERVICE_HOST": "10.96.0.1"}
POD_OF_A_NODE = {**POD, "METALLB_HOST": "192.0.2.7"}
HTTP, HTTPS = False, True


@pytest.fixture
def read(monkeypatch):
    def read(command, arguments, environment=POD):
        for name in ("KUBERNETES_SERVICE_HOST", "KUBECONFIG", "METALLB_HOST", "METALLB_POD_NAME"):
            monkeypatch.delenv(name, raising=False)
        for name, value in environment.items():
            monkeypatch.setenv(name, value)
        flags = SpeakerFlags if command is speaker else ControllerFlags
        return metrics_of(flags(**command.make_context("x", [*arguments]).params), environment)

    return read


@pytest.mark.rule("C-26")
@pytest.mark.parametrize(
    ("command", "arguments", "environment", "host", "is_https"),
    [
        # manifests of MetalLB up to 0.15, whose probes ask for metrics
        (controller, ["--port=7472"], POD, "", HTTP),
        (speaker, ["--port=7472"], POD_OF_A_NODE, "192.0.2.7", HTTP),
        (speaker, ["--port=7472", "--host=localhost"], POD_OF_A_NODE, "localhost", HTTP),
        (controller, ["--port=29150"], POD, "", HTTP),
        (speaker, ["--port=7475"], POD_OF_A_NODE, "192.0.2.7", HTTP),
        (speaker, ["--port=7475", "--pod-name=a", "--host=localhost"], POD, "localhost", HTTP),
        # manifests since 0.16, also with the port of old
        (controller, ["--port=9120"], POD, "", HTTPS),
        (speaker, [], POD_OF_A_NODE, "", HTTPS),
        (speaker, ["--port=7472", "--health-probe-port=17472"], POD_OF_A_NODE, "", HTTPS),
        (controller, ["--port=7472", "--metrics-cert-dir=/etc/metrics"], POD, "", HTTPS),
        (speaker, ["--port=29150", "--health-probe-port=7472"], POD_OF_A_NODE, "", HTTPS),
        # by hand
        (controller, [], {}, "127.0.0.1", HTTP),
        (controller, ["--port=7472"], {}, "127.0.0.1", HTTP),
        (speaker, ["--port=7472"], {"METALLB_HOST": "192.0.2.7"}, "127.0.0.1", HTTP),
        (controller, ["--kubeconfig=kc"], POD, "127.0.0.1", HTTP),
        (controller, [], {**POD, "KUBECONFIG": "kc"}, "127.0.0.1", HTTP),
        (controller, ["--metrics-cert-dir=certificates"], {}, "127.0.0.1", HTTPS),
        # what is asked for
        (speaker, ["--port=7472", "--metrics-host=::1"], POD_OF_A_NODE, "::1", HTTP),
        (speaker, ["--metrics-host=::1"], POD_OF_A_NODE, "::1", HTTPS),
        (controller, ["--metrics-host=192.0.2.1"], {}, "192.0.2.1", HTTP),
        (controller, ["--metrics-host="], {}, "", HTTP),
    ],
)
def test_metrics_are_where_the_manifest_looks_for_them(
    command, arguments, environment, host, is_https, read
):
    found, tls = read(command, arguments, environment)
    assert (found, tls is not None) == (host, is_https)


@pytest.mark.parametrize(("port", "is_plain"), [(29150, True), (7475, False)])
def test_unreadable_pod_keeps_authentication_except_on_openshifts_port(port, is_plain, read):
    class Refusing:
        async def get(self, path):
            raise ForbiddenError(f"{path} is forbidden", code=403)

    _, tls = read(speaker, [f"--port={port}", "--pod-name=a", "--namespace=lb"])
    assert asyncio.run(tls.unless.is_expected(Refusing(), port)) is is_plain


OPERATORS = (
    "TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,TLS_CHACHA20_POLY1305_SHA256,"
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
)
"""What MetalLB's operator passes on OpenShift."""


@pytest.mark.parametrize(
    ("arguments", "wanted"),
    [
        ([], TlsOptions(min_version=ssl.TLSVersion.TLSv1_3)),
        # as the operator does where its settings are empty
        (
            ["--tls-cipher-suites=", "--tls-min-version=", "--tls-curve-preferences="],
            TlsOptions(min_version=ssl.TLSVersion.TLSv1_3),
        ),
        (
            ["--tls-min-version=VersionTLS12", f"--tls-cipher-suites={OPERATORS}"],
            TlsOptions(
                min_version=ssl.TLSVersion.TLSv1_2,
                ciphers="ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256",
            ),
        ),
        # no suite for TLS 1.2 is allowed, so there is none
        (
            ["--tls-min-version=VersionTLS12", "--tls-cipher-suites=TLS_AES_128_GCM_SHA256"],
            TlsOptions(min_version=ssl.TLSVersion.TLSv1_3),
        ),
        (
            ["--tls-curve-preferences=4588, 24,23"],
            TlsOptions(min_version=ssl.TLSVersion.TLSv1_3, curve="secp384r1"),
        ),
    ],
)
def test_tls_is_as_the_flags_say(arguments, wanted, read):
    _, tls = read(controller, ["--metrics-cert-dir=/certificates", *arguments])
    assert tls.folder == Path("/certificates")
    assert tls.options == wanted


@pytest.mark.parametrize(("numbers", "otherwise"), [("29,23", "prime256v1"), ("29", "")])
def test_x25519_is_passed_over_if_python_cannot_select_it(numbers, otherwise, read):
    _, tls = read(controller, ["--metrics-cert-dir=/c", f"--tls-curve-preferences={numbers}"])
    assert tls.options.curve in {"X25519", otherwise}


@pytest.mark.parametrize(
    ("argument", "problem"),
    [
        ("--tls-min-version=1.2", "--tls-min-version: '1.2' is neither"),
        ("--tls-cipher-suites=AES128-SHA", "--tls-cipher-suites: 'AES128-SHA' is not known"),
        ("--tls-cipher-suites=TLS_RSA_WITH_RC4_128_SHA", "OpenSSL has none of"),
        ("--tls-curve-preferences=X25519", "--tls-curve-preferences: 'X25519' is not known"),
    ],
)
def test_what_tls_does_not_know_is_named(argument, problem, read):
    with pytest.raises(click.ClickException, match=problem):
        read(speaker, [argument])


def suites(exchanges, ciphers):
    return [f"TLS_{one}_WITH_{cipher}" for one in exchanges.split() for cipher in ciphers.split()]


ECDHE, GCM = "ECDHE_ECDSA ECDHE_RSA", "AES_128_GCM_SHA256 AES_256_GCM_SHA384"
MODERN = OPERATORS.split(",")[:3]
INTERMEDIATE = MODERN + suites(ECDHE, f"{GCM} CHACHA20_POLY1305_SHA256")
OLD = [
    *INTERMEDIATE,
    *suites(f"{ECDHE} RSA", "AES_128_CBC_SHA256 AES_128_CBC_SHA AES_256_CBC_SHA"),
    *suites("RSA", f"{GCM} 3DES_EDE_CBC_SHA"),
]


@pytest.mark.parametrize(
    ("profile", "version", "lowest"),
    [(OLD, 10, "TLSv1_2"), (INTERMEDIATE, 12, "TLSv1_2"), (MODERN, 13, "TLSv1_3")],
)
def test_each_tls_profile_of_openshift_is_accepted(profile, version, lowest, read):
    flags = [f"--tls-min-version=VersionTLS{version}", f"--tls-cipher-suites={','.join(profile)}"]
    _, tls = read(speaker, ["--metrics-cert-dir=/etc/metrics", *flags])
    assert tls.options.min_version.name == lowest
