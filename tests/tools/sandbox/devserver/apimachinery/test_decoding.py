from typing import TYPE_CHECKING

import pytest

from ferrolb.sandbox.devserver.apimachinery import (
    decode_error,
)
from ferrolb.sandbox.devserver.schemas import schema_for

if TYPE_CHECKING:
    from ferrolb.model import JsonObject


def service(**spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "a"}, "spec": spec}


@pytest.mark.parametrize(
    ("obj", "expected"),
    [
        (service(ports=[{"port": 80, "targetPort": "http"}]), None),
        (service(ports=[{"port": 80, "targetPort": 8080}], selector=None), None),
        (
            service(ports=[{"port": "80"}]),
            "json: cannot unmarshal string into Go struct field ServicePort.spec.ports.port of "
            "type int32",
        ),
        (
            service(ports=[{"port": 80.5}]),
            "json: cannot unmarshal number 80.5 into Go struct field ServicePort.spec.ports.port "
            "of type int32",
        ),
        (
            service(ports=[{"port": 2**31}]),
            "json: cannot unmarshal number 2147483648 into Go struct field "
            "ServicePort.spec.ports.port of type int32",
        ),
        (
            service(ports={}),
            "json: cannot unmarshal object into Go struct field ServiceSpec.spec.ports of type "
            "[]v1.ServicePort",
        ),
        (
            service(ports=[5]),
            "json: cannot unmarshal number 5 into Go struct field ServiceSpec.spec.ports of type "
            "v1.ServicePort",
        ),
        (
            service(selector={"a": 1}),
            "json: cannot unmarshal number into Go struct field ServiceSpec.spec.selector of type "
            "string",
        ),
        (
            service(selector="a"),
            "json: cannot unmarshal string into Go struct field ServiceSpec.spec.selector of type "
            "map[string]string",
        ),
        (
            service(clusterIP=True),
            "json: cannot unmarshal bool into Go struct field ServiceSpec.spec.clusterIP of type "
            "string",
        ),
        (
            service(ports=[{"targetPort": {}}]),
            "json: cannot unmarshal object into Go value of type int32",
        ),
        (
            {**service(), "spec": []},
            "json: cannot unmarshal array into Go struct field Service.spec of type v1.ServiceSpec",
        ),
        (
            {**service(), "metadata": {"creationTimestamp": "yesterday"}},
            'parsing time "yesterday" as "2006-01-02T15:04:05Z07:00": cannot parse "yesterday" '
            'as "2006"',
        ),
        ({**service(), "metadata": {"creationTimestamp": "2024-01-02T03:04:05Z"}}, None),
        (
            {**service(), "metadata": {"creationTimestamp": "2024-01-02T03:04:05"}},
            'parsing time "2024-01-02T03:04:05" as "2006-01-02T15:04:05Z07:00": cannot parse '
            '"2024-01-02T03:04:05" as "2006"',
        ),
        (
            {**service(), "metadata": {"managedFields": [{"fieldsV1": {"f:a": {"x": [1]}}}]}},
            None,
        ),
    ],
)
def test_service_that_does_not_decode(obj, expected):
    assert decode_error(obj, schema_for("", "v1", "Service")) == expected


@pytest.mark.parametrize("quantity", ["1", "1.5Gi", "100m", 5, 1e3, "-1k", None])
def test_quantity(quantity):
    node: JsonObject = {"status": {"capacity": {"cpu": quantity}}}
    assert decode_error(node, schema_for("", "v1", "Node")) is None


def test_go_types_are_named():
    lease = schema_for("coordination.k8s.io", "v1", "Lease")
    error = decode_error({"spec": {"leaseDurationSeconds": "15"}}, lease)
    assert error is not None
    assert error.endswith("LeaseSpec.spec.leaseDurationSeconds of type int32")
    pod = schema_for("", "v1", "Pod")
    error = decode_error({"spec": {"hostNetwork": "yes"}}, pod)
    assert error is not None
    assert error.endswith("PodSpec.spec.hostNetwork of type bool")
    definition = schema_for("apiextensions.k8s.io", "v1", "CustomResourceDefinition")
    schema: JsonObject = {"openAPIV3Schema": {"maximum": "x", "default": {"any": [1]}}}
    error = decode_error({"spec": {"versions": [{"schema": schema}]}}, definition)
    assert error is not None
    assert error.endswith(
        "JSONSchemaProps.spec.versions.schema.openAPIV3Schema.maximum of type float64"
    )
