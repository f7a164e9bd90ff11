"""The webhooks' certificate over the years, judged as an API server does."""

import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509.oid import NameOID
from tests.support.tls import shake_hands

from ferrolb.controller.webhook.identity import Identity, identity_from, renewed, secret_data
from ferrolb.platform.runtime import new_server_context, show_certificate

NOW = datetime.now(UTC)
NAME = "metallb-webhook-service.metallb-system.svc"
DAY = timedelta(days=1)


def connect(identity: Identity, *, trusting: Identity) -> None:
    server = new_server_context()
    show_certificate(server, identity.certificate, identity.key)
    client = ssl.create_default_context(cadata=trusting.authorities.decode())
    client.verify_flags &= ~ssl.VERIFY_X509_STRICT  # as the API server
    shake_hands(client, server, name=NAME)


def test_a_new_one_is_trusted_and_kept() -> None:
    made = renewed(None, [NAME], now=NOW)
    connect(made, trusting=made)
    kept = identity_from(secret_data(made))
    assert kept == made
    assert renewed(kept, [NAME], now=NOW + 200 * DAY) is kept


def test_a_new_certificate_needs_no_new_trust() -> None:
    made = renewed(None, [NAME], now=NOW - 300 * DAY)
    later = renewed(made, [NAME], now=NOW)
    assert later.certificate != made.certificate
    assert later.authorities == made.authorities
    connect(later, trusting=made)


def test_both_authorities_are_trusted_while_they_change() -> None:
    made = renewed(None, [NAME], now=NOW - 3600 * DAY)
    before = renewed(made, [NAME], now=NOW - 100 * DAY)
    after = renewed(before, [NAME], now=NOW)
    assert after.authorities != before.authorities
    connect(before, trusting=after)
    connect(after, trusting=after)
    with pytest.raises(ssl.SSLCertVerificationError):
        connect(after, trusting=before)


def test_another_name_brings_another_certificate() -> None:
    made = renewed(None, ["webhook-service.metallb-system.svc"], now=NOW)
    later = renewed(made, [NAME], now=NOW)
    connect(later, trusting=made)


@pytest.mark.parametrize("part", ["authorities", "authority_key", "certificate", "key"])
def test_what_cannot_be_read_is_replaced(part: str) -> None:
    made = renewed(None, [NAME], now=NOW)
    broken = Identity(
        **{
            name: b"x" if name == part else getattr(made, name)
            for name in ("authorities", "authority_key", "certificate", "key")
        }
    )
    later = renewed(broken, [NAME], now=NOW)
    connect(later, trusting=later)


def test_one_that_metallb_has_made_is_used_until_its_end() -> None:
    """RSA keys in PKCS 1, as its library writes them."""
    made = made_by_metallb(NOW)
    assert renewed(made, [NAME], now=NOW) is made
    connect(made, trusting=made)
    later = renewed(made, [NAME], now=NOW + 300 * DAY)
    assert made.authorities.strip() in later.authorities


def made_by_metallb(now: datetime) -> Identity:
    keys = [rsa.generate_private_key(65537, 2048) for _ in range(2)]
    names = [x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]) for name in ("cert", NAME)]
    certificates = []
    for index, (host, years) in enumerate((("cert", 10), (NAME, 1))):
        builder = (
            x509.CertificateBuilder()
            .subject_name(names[index])
            .issuer_name(names[0])
            .public_key(keys[index].public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - timedelta(hours=1))
            .not_valid_after(now + years * 365 * DAY)
            .add_extension(x509.BasicConstraints(ca=index == 0, path_length=None), critical=True)
            .add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), critical=False)
        )
        certificates.append(builder.sign(keys[0], hashes.SHA256()))
    pem, pkcs1 = serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL
    plain = serialization.NoEncryption()
    return Identity(
        authorities=certificates[0].public_bytes(pem),
        authority_key=keys[0].private_bytes(pem, pkcs1, plain),
        certificate=certificates[1].public_bytes(pem),
        key=keys[1].private_bytes(pem, pkcs1, plain),
    )
