"""Which interfaces the administrator has excluded by their names."""

from __future__ import annotations


class ExcludedNames:
    """The name patterns of the interfaces that are excluded from layer 2 announcements.

    They have RE2's syntax, as in Go. Python's `re` would misread `[[:digit:]]` and others.
    """

    def __init__(self, expressions: list[str]) -> None:
        """Compile the expressions, or raise `ValueError` with the first invalid one."""
        try:
            import re2  # noqa: PLC0415 - only a speaker needs it, so it is an extra
        except ModuleNotFoundError as error:
            text = 'excluding interfaces needs the extra "speaker": install google-re2'
            raise ValueError(text) from error
        options = re2.Options()
        options.log_errors = False
        self._patterns = []
        for expression in expressions:
            try:
                self._patterns.append(re2.compile(expression.encode(), options))
            except re2.error as error:
                reason = error.args[0].decode(errors="replace")
                raise ValueError(f"{expression!r} is no expression: {reason}") from error

    def search(self, name: str, /) -> bool:
        """Return whether any exclusion pattern matches somewhere in an interface's name."""
        encoded = name.encode(errors="replace")  # the kernel does not require UTF-8
        return any(pattern.search(encoded) for pattern in self._patterns)
