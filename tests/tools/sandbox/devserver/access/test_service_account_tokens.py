"""Tokens of accounts: whose they are, and what does not pass for one."""

import base64
import hashlib
import hmac
import json
import stat
from datetime import UTC, datetime, timedelta

import pytest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

from ferrolb.sandbox.devserver.access.authentication import (
    Recognized,
    Unrecognized,
)
from ferrolb.sandbox.devserver.access.service_account_tokens import (
    DEFAULT_AUDIENCES,
    ISSUER,
    KEY_FILE,
    MAX_TOKEN,
    Account,
    AccountTokens,
    key_id,
    load_or_make_key,
)

NOW = datetime(2026, 1, 1, 12, 0, 0, 250_000, tzinfo=UTC)
HOUR = timedelta(hours=1)
BOB = Account(namespace="apps", name="bob", uid="uid-1")
WRONG_SIGNATURE = Unrecognized("go-jose/go-jose: error in cryptographic primitive")
NOT_A_TOKEN = Unrecognized()
EXPIRED = Unrecognized("service account token has expired")


class Issuer:
    """A server's key, its accounts and its clock."""

    def __init__(self, key=None):
        self.key = key or load_or_make_key(None)
        self.uids = {("apps", "bob"): "uid-1"}
        self.now = NOW
        self.tokens = AccountTokens(
            self.key,
            uid_of=lambda namespace, name: self.uids.get((namespace, name)),
            now=lambda: self.now,
        )

    def mint(self, *audiences):
        return self.tokens.mint(BOB, audiences or DEFAULT_AUDIENCES, end=self.now + HOUR)

    def recognize(self, token, *audiences):
        return self.tokens.recognize(token, audiences)

    def signed(self, claims, header=None):
        """Return a token with any claims, signed as by the server."""
        parts = [
            encoded(header or {"alg": "ES256", "kid": key_id(self.key.public_key())}),
            encoded(claims),
        ]
        text = ".".join(parts)
        der = self.key.sign(text.encode(), ec.ECDSA(hashes.SHA256()))
        raw = b"".join(number.to_bytes(32) for number in decode_dss_signature(der))
        return f"{text}.{encoded(raw)}"


@pytest.fixture
def issuer():
    return Issuer()


def encoded(content):
    raw = content if isinstance(content, bytes) else json.dumps(content).encode()
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def decoded(part):
    return base64.urlsafe_b64decode(part + "==")


def claims_of(token):
    return json.loads(decoded(token.split(".")[1]))


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        (timedelta(0), None),
        (HOUR + timedelta(seconds=59), None),
        (HOUR + timedelta(seconds=61), EXPIRED),
        (timedelta(days=400), EXPIRED),
        (timedelta(seconds=-59), None),
        (timedelta(seconds=-62), Unrecognized("service account token is not valid yet")),
    ],
)
def test_token_is_valid_until_it_expires_with_a_minute_of_leeway(issuer, later, expected):
    token = issuer.mint()
    issuer.now += later
    found = issuer.recognize(token)
    assert found == expected if expected else isinstance(found, Recognized)


def test_token_issued_in_the_future_is_refused(issuer):
    claims = {**claims_of(issuer.mint()), "iat": int(NOW.timestamp()) + 120}
    found = issuer.recognize(issuer.signed(claims))
    assert found == Unrecognized("service account token is issued in the future")


@pytest.mark.parametrize("member", ["aud", "exp", "iss", "jti", "kubernetes.io", "nbf", "sub"])
def test_changed_claim_breaks_the_signature(issuer, member):
    header, payload, signature = issuer.mint().split(".")
    claims = json.loads(decoded(payload))
    before = claims[member]
    claims[member] = before + 1 if isinstance(before, int) else "other"
    expected = NOT_A_TOKEN if member == "iss" else WRONG_SIGNATURE
    assert issuer.recognize(f"{header}.{encoded(claims)}.{signature}") == expected


@pytest.mark.parametrize("position", [0, 31, 32, 63])
def test_changed_signature_is_refused(issuer, position):
    signed, _, signature = issuer.mint().rpartition(".")
    raw = bytearray(decoded(signature))
    raw[position] ^= 1
    assert issuer.recognize(f"{signed}.{encoded(bytes(raw))}") == WRONG_SIGNATURE


@pytest.mark.parametrize("raw", [b"", bytes(64), bytes([255]) * 64, bytes(63), bytes(65)])
def test_malformed_signature_is_refused(issuer, raw):
    signed = issuer.mint().rpartition(".")[0]
    assert issuer.recognize(f"{signed}.{encoded(raw)}") == WRONG_SIGNATURE


def test_signature_in_another_encoding_is_refused(issuer):
    token = issuer.mint()
    signed, _, signature = token.rpartition(".")
    raw = decoded(signature)
    assert (
        issuer.recognize(f"{signed}.{encoded(raw[:32] + bytes(1) + raw[32:])}") == WRONG_SIGNATURE
    )
    alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    other = token[:-1] + alphabet[alphabet.index(token[-1]) ^ 1]
    assert decoded(other.rpartition(".")[2]) == decoded(token.rpartition(".")[2])
    assert issuer.recognize(other) == NOT_A_TOKEN


@pytest.mark.parametrize("algorithm", ["none", "None", "", "RS256", "ES384", "es256"])
def test_other_signature_algorithms_are_refused(issuer, algorithm):
    header, payload, signature = issuer.mint().split(".")
    changed = encoded({**json.loads(decoded(header)), "alg": algorithm})
    assert issuer.recognize(f"{changed}.{payload}.") == WRONG_SIGNATURE
    assert issuer.recognize(f"{changed}.{payload}.{signature}") == WRONG_SIGNATURE
    # even where the signature itself is right
    claims = json.loads(decoded(payload))
    assert issuer.recognize(issuer.signed(claims, {"alg": algorithm})) == WRONG_SIGNATURE


@pytest.mark.parametrize(
    "form",
    [
        (serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo),
        (serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo),
        (serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint),
    ],
)
def test_public_key_used_as_hmac_secret_is_refused(issuer, form):
    payload = issuer.mint().split(".")[1]
    signed = f"{encoded({'alg': 'HS256', 'typ': 'JWT'})}.{payload}"
    secret = issuer.key.public_key().public_bytes(*form)
    signature = hmac.digest(secret, signed.encode(), hashlib.sha256)
    assert issuer.recognize(f"{signed}.{encoded(signature)}") == WRONG_SIGNATURE
    assert issuer.recognize(f"{signed}.{encoded(signature * 2)}") == WRONG_SIGNATURE


def test_token_with_an_unknown_key_id_is_refused(issuer):
    claims = claims_of(issuer.mint())
    assert isinstance(issuer.recognize(issuer.signed(claims, {"alg": "ES256"})), Recognized)
    found = issuer.recognize(issuer.signed(claims, {"alg": "ES256", "kid": "other"}))
    assert found == Unrecognized("invalid signature, no keys found")


def test_token_of_another_server_is_refused(issuer):
    claims = claims_of(issuer.mint())
    foreign = Issuer()
    assert issuer.recognize(foreign.mint()) == Unrecognized("invalid signature, no keys found")
    assert issuer.recognize(foreign.signed(claims, {"alg": "ES256"})) == WRONG_SIGNATURE


@pytest.mark.parametrize(
    "change", [{"exp": "soon"}, {"aud": None}, {"kubernetes.io": {}}, {"sub": 1}]
)
def test_signed_token_with_malformed_claims_is_refused(issuer, change):
    claims = {**claims_of(issuer.mint()), **change}
    assert issuer.recognize(issuer.signed(claims)) == NOT_A_TOKEN


@pytest.mark.parametrize(
    "token",
    [
        "",
        "token",
        "a.b",
        "a.b.c",
        "..",
        "a.b.c.d",
        f"e30.{encoded({'iss': 'https://other'})}.AA",
        f"e30.{encoded([])}.AA",
        f"e30.{encoded(b'[' * 6000)}.AA",
        f"e30.{encoded(bytes([255, 254]))}.AA",
        f"e30.{encoded({'iss': ISSUER})}=.AA",
        f"e30.{encoded({'iss': ISSUER})}.A A",
        f"e30.{encoded({'iss': ISSUER})}.\u00c0\u00c1",
        f"e30.{encoded({'iss': ISSUER})}.A",
        "r\udcffght",
    ],
)
def test_malformed_token_is_refused(issuer, token):
    assert issuer.recognize(token) == NOT_A_TOKEN


def test_token_over_the_size_limit_is_refused(issuer):
    longest = issuer.mint(ISSUER, "x" * 11_780)
    assert MAX_TOKEN - 100 < len(longest) <= MAX_TOKEN
    assert isinstance(issuer.recognize(longest), Recognized)
    assert issuer.recognize(issuer.mint(ISSUER, "x" * 12_000)) == NOT_A_TOKEN
    assert issuer.recognize("x" * 50_000_000) == NOT_A_TOKEN


def test_signing_key_is_kept_and_private(tmp_path):
    key = load_or_make_key(tmp_path)
    assert stat.S_IMODE((tmp_path / KEY_FILE).stat().st_mode) == 0o600
    again = Issuer(load_or_make_key(tmp_path))
    assert isinstance(again.recognize(Issuer(key).mint()), Recognized)
    assert stat.S_IMODE((tmp_path / KEY_FILE).stat().st_mode) == 0o600
