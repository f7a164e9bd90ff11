"""The commands that report faults of nodes, and their output as text."""

COMMANDS = [("preflight",), ("status",), ("explain", "node", "n1"), ("explain", "default/web")]


def text_of(output):
    return " ".join(output.text.split())
