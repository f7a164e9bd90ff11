import subprocess
import sys

import pytest

from ferrolb.model import Json, JsonObject
from ferrolb.sandbox.devserver.apimachinery import (
    SchemaView,
    compile_rules,
    validate_status,
)


def rule_texts(spec, value, old=None):
    view = SchemaView.of({"type": "object", "properties": {"spec": spec}})
    rules = compile_rules(view)
    assert rules.errors == ()
    before = None if old is None else {"spec": old}
    return [str(error) for error in rules.evaluate({"spec": value}, view, before)]


def ruled(schema, rule, **more):
    return {**schema, "x-kubernetes-validations": [{"rule": rule, **more}]}


STRING: JsonObject = {"type": "string"}
INTEGER = {"type": "integer"}
LENGTHS = {
    "type": "object",
    "properties": {
        "selectors": {"type": "array", "items": STRING},
        "length": INTEGER,
        "namespace": STRING,
        "dash-ed": STRING,
        "weight": {"type": "number"},
    },
}


@pytest.mark.parametrize(
    ("schema", "value", "expected"),
    [
        (ruled(STRING, "size(self) > 2"), "abc", []),
        (
            ruled(STRING, "size(self) > 2"),
            "a",
            ['spec: Invalid value: "string": failed rule: size(self) > 2'],
        ),
        (
            ruled(STRING, "size(self) > 2", message=" too short "),
            "a",
            ['spec: Invalid value: "string": too short'],
        ),
        (
            ruled(STRING, "false", messageExpression="'not ' + self"),
            "a",
            ['spec: Invalid value: "string": not a'],
        ),
        (
            ruled(STRING, "false", message="plain", messageExpression="''"),
            "a",
            ['spec: Invalid value: "string": plain'],
        ),
        (
            ruled(STRING, "false", message="m", reason="FieldValueForbidden"),
            "a",
            ["spec: Forbidden: m"],
        ),
        (
            ruled(STRING, "false", message="m", reason="FieldValueRequired"),
            "a",
            ["spec: Required value: m"],
        ),
        (
            ruled(STRING, "false", message="m", reason="FieldValueDuplicate"),
            "a",
            ['spec: Duplicate value: "string"'],
        ),
        (
            ruled(LENGTHS, "!has(self.length)", message="m", fieldPath=".length"),
            {"length": 1},
            ['spec.length: Invalid value: "object": m'],
        ),
        (ruled(LENGTHS, "!has(self.selectors) || size(self.selectors) == 0"), {}, []),
        (ruled(LENGTHS, "self.__namespace__ == 'a'"), {"namespace": "a"}, []),
        (ruled(LENGTHS, "self.dash__dash__ed == 'a'"), {"dash-ed": "a"}, []),
        (ruled(LENGTHS, "self.weight + 0.5 == 3.5"), {"weight": 3}, []),
        (ruled(STRING, "duration(self) >= duration('1s')"), "90s", []),
        (
            ruled(STRING, "duration(self) >= duration('1s')", message="m"),
            "90",
            [
                'spec: Invalid value: "string": String to Duration conversion failed '
                "evaluating rule: m"
            ],
        ),
        (
            ruled(LENGTHS, "self.length == 1"),
            {},
            [
                'spec: Invalid value: "object": no such key: length '
                "evaluating rule: self.length == 1"
            ],
        ),
        (
            ruled({"type": "array", "items": INTEGER}, "self[3] == 1"),
            [1],
            [
                'spec: Invalid value: "array": index out of bounds: 3 '
                "evaluating rule: self[3] == 1"
            ],
        ),
        (
            ruled(INTEGER, "1 / self == 1"),
            0,
            ['spec: Invalid value: "integer": division by zero evaluating rule: 1 / self == 1'],
        ),
        (
            ruled({"x-kubernetes-int-or-string": True}, "self + 1 == 2"),
            "x",
            [
                "spec: Invalid value: \"\": 'no such overload': call arguments did not match a "
                "supported operator, function or macro signature for rule: self + 1 == 2"
            ],
        ),
        (
            {"type": "array", "items": ruled(INTEGER, "self > 1")},
            [2, 1],
            ['spec[1]: Invalid value: "integer": failed rule: self > 1'],
        ),
        (
            {"type": "object", "additionalProperties": ruled(INTEGER, "self > 1")},
            {"a": 1},
            ['spec[a]: Invalid value: "integer": failed rule: self > 1'],
        ),
        (
            ruled({"type": "object", "additionalProperties": INTEGER}, "self.all(k, self[k] > 1)"),
            {"a": 2},
            [],
        ),
        (ruled({**STRING, "nullable": True}, "false"), None, []),
        (ruled(INTEGER, "self > 0"), 2**80, [
            'spec: Invalid value: "integer": int too big to convert '
            "evaluating rule: self > 0"
        ]),
        (ruled({"type": "object", "x-kubernetes-preserve-unknown-fields": True}, "size(self) == 0"),
         {"a": 1}, []),
    ],
)  # fmt: skip
def test_rule(schema, value, expected):
    assert rule_texts(schema, value) == expected


@pytest.mark.parametrize(
    ("rule", "is_kept"),
    [
        ("isIP('10.0.0.1')", True),
        ("isIP('::ffff:1.2.3.4')", False),
        ("isIP('10.0.0.300')", False),
        ("ip('2001:db8::0') == ip('2001:db8::')", True),
        ("ip('x') == ''", False),
        ("ip('::1').family() == 6", True),
        ("isCIDR('10.0.0.0/8') && !isCIDR('10.0.0.0') && !isCIDR('10.0.0.0/33')", True),
        ("cidr('10.1.2.3/8').masked() == '10.0.0.0/8'", True),
        ("cidr('10.0.0.0/8').prefixLength() == 8", True),
        ("cidr('10.0.0.0/8').containsIP('10.9.9.9')", True),
        ("cidr('10.0.0.0/8').containsIP('11.9.9.9')", False),
        ("cidr('10.0.0.0/8').containsCIDR('10.1.0.0/16')", True),
        ("cidr('10.0.0.0/8').containsCIDR('::/0')", False),
        ("cidr('10.0.0.0/8').containsCIDR('0.0.0.0/0')", False),
        ("cidr('10') == ''", False),
        ("'abc 12'.find('[0-9]+') == '12' && 'abc'.find('[0-9]+') == ''", True),
        ("'1 22'.findAll('[0-9]+') == ['1', '22']", True),
        ("'a'.find('(') == ''", False),
        ("'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaX'.find('^(a+)+$') == ''", True),
        ("'a,b'.split(',').size() == 2", True),
        ("cel.bind(x, 1, x == 1)", True),
        ("math.greatest(1, 2) == 2", True),
    ],
)
def test_functions_of_the_api_server(rule, is_kept):
    assert (rule_texts(ruled(STRING, rule), "x") == []) is is_kept


@pytest.mark.parametrize(
    ("rule", "field", "text"),
    [
        ({"rule": "self +"}, "rule", "Syntax error"),
        ({"rule": "selfie == 1"}, "rule", "undeclared reference to 'selfie'"),
        ({"rule": "size(self)"}, "rule", "cel expression must evaluate to a bool"),
        ({"rule": "self > 3"}, "rule", "found no matching overload"),
        ({"rule": "oldSelf +"}, "rule", "compilation failed"),
        (
            {"rule": "true", "messageExpression": "1"},
            "messageExpression",
            "messageExpression must evaluate to a string",
        ),
        ({"rule": " "}, "rule", "rule is not specified"),
        (5, "rule", "rule is not specified"),
    ],
)
def test_rule_that_does_not_compile_is_reported(rule: Json, field: str, text: str):
    spec: JsonObject = {**STRING, "x-kubernetes-validations": [rule]}
    view = SchemaView.of({"type": "object", "properties": {"spec": spec}})
    rules = compile_rules(view, "spec.schema")
    [error] = rules.errors
    assert error.field == f"spec.schema.properties[spec].x-kubernetes-validations[0].{field}"
    assert text in error.detail
    assert not rules


def test_text_that_is_not_unicode_fails_the_rule():
    [text] = rule_texts(ruled(STRING, "self == 'a'"), "\ud800")
    assert text.startswith('spec: Invalid value: "string": ')
    assert text.endswith("evaluating rule: self == 'a'")


def test_library_is_loaded_by_the_first_rule_only():
    code = (
        "import sys, ferrolb.sandbox.devserver.apimachinery as a\n"
        "a.compile_rules(a.SchemaView.of({'type': 'object'}))\n"
        "sys.exit('cel_expr_python' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


@pytest.mark.parametrize(
    ("extra", "field", "detail"),
    [
        ({"message": " "}, "message", "must be non-empty if specified"),
        ({"message": "a\nb"}, "message", "must not contain line breaks"),
        ({"reason": "Why"}, "reason", 'supported values: "FieldValueDuplicate"'),
        ({"fieldPath": ".b"}, "fieldPath", "must be a valid path"),
        ({"fieldPath": "a"}, "fieldPath", "must be a valid path"),
        ({"fieldPath": ".a.b.c"}, "fieldPath", "must be a valid path"),
        ({"rule": "'self.c' != self.b"}, "rule", "1:17: undefined field 'b'"),
    ],
)
def test_rule_that_says_too_much_is_reported(extra, field, detail):
    schema: JsonObject = {
        "type": "object",
        "properties": {"a": STRING},
        "x-kubernetes-validations": [{"rule": "self.a.size() > 0", **extra}],
    }
    (error,) = compile_rules(SchemaView.of(schema)).errors
    assert error.field == f"openAPIV3Schema.x-kubernetes-validations[0].{field}"
    assert detail in error.detail


def test_status_is_checked_apart():
    schema: JsonObject = {
        "type": "object",
        "properties": {
            "spec": {"type": "integer"},
            "status": {"type": "object", "properties": {"n": {"type": "integer"}}},
        },
    }
    view = SchemaView.of(schema)
    found = validate_status({"spec": "x", "status": {"n": "x"}}, view, compile_rules(view), {})
    assert [str(error) for error in found] == [
        'status.n: Invalid value: "string": n in body must be of type integer: "string"'
    ]
    assert validate_status({"spec": "x"}, view, compile_rules(view), {}) == []
