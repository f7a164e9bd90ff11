"""Runs the kubectl commands of a remedy on the API server in memory."""

import json
import re
import shlex
from copy import deepcopy
from functools import reduce

from tests.fakes.memory_api import merge
from tests.programs.objects import locate

_READING = ("get", "describe", "logs")


def changing_commands(lines):
    """Return the commands that change something, whether or not they are commented out."""
    bare = (line.removeprefix("# ") for line in lines)
    commands = (line for line in bare if re.match("kubectl |printf ", line))
    return [line for line in commands if line.split()[1] not in _READING]


def run(server, command):
    match shlex.split(command):
        case ["printf", "%s", text, "|", "kubectl", "create", "-f", "-"]:
            obj = json.loads(text)
            plural, key = locate("{kind} {metadata[namespace]}/{metadata[name]}".format(**obj))
            assert key not in server.objects[plural], command
            server.put(plural, obj)
        case ["kubectl", "label", "nodes", "--all", *words]:
            for key in [*server.objects["nodes"]]:
                _change(server, "nodes", key, ["label", *words])
        case ["kubectl", verb, "-n", namespace, target, *words]:
            kind, name = target.split("/")
            _change(server, kind.partition(".")[0] + "s", (namespace, name), [verb, *words])
        case _:
            raise AssertionError(f"no such command: {command}")


def _change(server, plural, key, words):
    obj = server.objects[plural][key]
    match words:
        case ["delete"]:
            server.remove(plural, key)
        case ["patch", "--type=merge", "-p", text]:
            server.put(plural, merge(obj, json.loads(text)))
        case ["patch", "--type=json", "-p", text]:
            server.put(plural, reduce(_add, json.loads(text), deepcopy(obj)))
        case ["label" | "annotate" as verb, *settings]:
            field = "labels" if verb == "label" else "annotations"
            values = dict(_setting(word) for word in settings if word != "--overwrite")
            server.put(plural, merge(obj, {"metadata": {field: values}}))
        case _:
            raise AssertionError(f"no such verb: {words}")


def _setting(word):
    return word.split("=", 1) if "=" in word else (word.removesuffix("-"), None)


def _add(obj, step):
    *way, name = step["path"].split("/")[1:]
    parent = reduce(lambda part, key: part[int(key) if key.isdigit() else key], way, obj)
    if name == "-":
        parent.append(step["value"])
    else:
        parent[name] = step["value"]
    return obj
