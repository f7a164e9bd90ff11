import pytest

from ferrolb.sandbox.devserver.apimachinery import SelectorError, field_labels, parse_field_selector


def test_selectable_fields_of_custom_resources():
    labels = field_labels("metallb.io", "IPAddressPool", [".spec.autoAssign", ".spec.priority"])
    selector = parse_field_selector("spec.autoAssign=true,spec.priority=3", labels)
    assert selector.matches({"spec": {"autoAssign": True, "priority": 3}})
    assert not selector.matches({"spec": {"autoAssign": True, "priority": []}})
    assert not selector.matches({"spec": "text"})


def test_required_value_speeds_up_a_read_by_name():
    selector = parse_field_selector("metadata.name=web,metadata.namespace!=shop")
    assert selector.required("metadata.name") == "web"
    assert selector.required("metadata.namespace") is None


def test_values_are_unescaped_and_written_escaped():
    selector = parse_field_selector(r"metadata.name=a\,b\=c\\d")
    assert selector.required("metadata.name") == "a,b=c\\d"
    assert str(selector) == r"metadata.name=a\,b\=c\\d"
    assert str(parse_field_selector("metadata.name!=a")) == "metadata.name!=a"


@pytest.mark.parametrize(
    ("text", "kind", "error"),
    [
        ("spec.foo=1", "Service", "field label not supported: spec.foo"),
        (
            "spec.foo=1",
            "ConfigMap",
            '"spec.foo" is not a known field selector: only "metadata.name", "metadata.namespace"',
        ),
        ("spec", "Service", "invalid selector: 'spec'; can't understand 'spec'"),
        (r"type=a\b", "Secret", r"invalid field selector: invalid escape sequence: \b"),
        ("type=a\\", "Secret", "invalid field selector: invalid escape sequence: \\"),
        ("type=a=b", "Secret", "invalid field selector: unescaped character in value: 61"),
    ],
)
def test_bad_field_selector_is_answered_as_the_api_does(text, kind, error):
    with pytest.raises(SelectorError) as caught:
        parse_field_selector(text, field_labels("", kind))
    assert str(caught.value) == error
