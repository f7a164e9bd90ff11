r"""Regular expressions as MetalLB reads them: RE2's syntax, as in Go's `regexp.Compile`.

Python's `re` cannot be used: it rejects or silently misreads flags in the middle of an expression,
`[[:digit:]]`, `\pL`, `\z` and `\Q...\E`.
"""

from __future__ import annotations

import re
import string
import unicodedata
from collections.abc import Callable, Iterable
from typing import Final

from ferrolb.speaker.matching import Character, Choice, Part, Place, Repetition, Sequence

MAX_DEPTH: Final = 50
"""The deepest nesting of groups. RE2 allows 1,000, but each level recurses here."""

MAX_REPEAT: Final = 1000
"""The greatest count in `{n,m}`, as in RE2."""

Test = Callable[[str], bool]

_MAX_CODE_POINT: Final = 0x10FFFF


class ExpressionError(ValueError):
    """The expression is invalid in RE2 too; the text says why."""


class UnsupportedError(ValueError):
    """The expression is valid RE2, but uses syntax that we lack; the text names it."""


def parse(expression: str) -> Part:
    """Parse an RE2 expression into a tree that `Search` can match.

    Raises:
        ExpressionError: the expression is not valid RE2.
        UnsupportedError: it uses RE2 syntax that this parser lacks.
    """
    return _Parser(expression).parse()


_WORD: Final = frozenset(string.ascii_letters + string.digits + "_")
_CLASSES: Final[dict[str, str]] = {
    "alnum": string.ascii_letters + string.digits,
    "alpha": string.ascii_letters,
    "ascii": "".join(map(chr, range(128))),
    "blank": "\t ",
    "cntrl": "".join(map(chr, [*range(32), 127])),
    "digit": string.digits,
    "graph": string.ascii_letters + string.digits + string.punctuation,
    "lower": string.ascii_lowercase,
    "print": string.ascii_letters + string.digits + string.punctuation + " ",
    "punct": string.punctuation,
    "space": "\t\n\v\f\r ",
    "upper": string.ascii_uppercase,
    "word": "".join(_WORD),
    "xdigit": string.hexdigits,
}
_PERL_CLASSES: Final = {"d": string.digits, "s": "\t\n\f\r ", "w": "".join(_WORD)}
_CONTROLS: Final = {"a": "\a", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_CATEGORIES: Final = {
    "L": "ultmo",
    "M": "nce",
    "N": "dlo",
    "P": "cdseifo",
    "S": "mcko",
    "Z": "slp",
    "C": "cfos",
}
"""First and second letters of Unicode's general categories."""

_COUNTS: Final = re.compile(r"\{(0|[1-9][0-9]*)(,(0|[1-9][0-9]*)?)?\}")
_NAMED_GROUP: Final = re.compile(r"\(\?P?<([A-Za-z0-9_]+)>")
_FLAGS: Final = re.compile(r"\(\?([imsU]*)(?:-([imsU]+))?([:)])")
_CODE: Final = re.compile(
    r"\\(?:x\{([0-9A-Fa-f]+)\}|x([0-9A-Fa-f]{2})|(0[0-7]{0,2}|[1-7][0-7]{1,2}))"
)
_NAMED_CLASS: Final = re.compile(r"\[:(\^?)([^\]:]*):\]")
_PROPERTY: Final = re.compile(r"\\([pP])(?:\{(\^?)([^}]*)\}|([^{]))")


class _Parser:
    """A recursive-descent parser for RE2's syntax; `_flags` are those in force."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._at = 0
        self._flags: frozenset[str] = frozenset()
        self._depth = 0

    def parse(self) -> Part:
        part = self._choice()
        if self._at < len(self._text):
            raise ExpressionError("unexpected )")
        return part

    def _is_next(self, text: str) -> bool:
        return self._text.startswith(text, self._at)

    def _take(self, text: str) -> bool:
        is_next = self._is_next(text)
        self._at += len(text) if is_next else 0
        return is_next

    def _match(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        found = pattern.match(self._text, self._at)
        self._at = found.end() if found else self._at
        return found

    def _character(self, problem: str) -> str:
        if self._at >= len(self._text):
            raise ExpressionError(problem)
        self._at += 1
        return self._text[self._at - 1]

    def _choice(self) -> Part:
        parts = [self._sequence()]
        while self._take("|"):
            parts.append(self._sequence())
        return parts[0] if len(parts) == 1 else Choice(*parts)

    def _sequence(self) -> Part:
        parts: list[Part] = []
        while self._at < len(self._text) and not self._is_next("|") and not self._is_next(")"):
            counts = self._counts()
            if counts is None:
                parts += self._parts()
                continue
            if not parts:
                raise ExpressionError("missing argument to repetition operator")
            parts[-1] = Repetition(parts[-1], *counts)
            if self._counts() is not None:
                raise ExpressionError("invalid nested repetition operator")
        return Sequence(*parts)

    def _counts(self) -> tuple[int, int | None] | None:
        """Parse a repetition operator, if one is next, into its least and greatest count.

        A non-greedy `?` after it is skipped, since it does not change whether a text matches.
        """
        counts: tuple[int, int | None]
        if self._take("*"):
            counts = (0, None)
        elif self._take("+"):
            counts = (1, None)
        elif self._take("?"):
            counts = (0, 1)
        elif (found := self._match(_COUNTS)) is not None:
            least = int(found[1])
            most = least if found[2] is None else int(found[3]) if found[3] else None
            if max(least, most or 0) > MAX_REPEAT or (most is not None and most < least):
                raise ExpressionError(f"invalid repeat count: {found[0]}")
            counts = (least, most)
        else:
            return None
        self._take("?")
        return counts

    def _parts(self) -> Iterable[Part]:
        """Parse the next regex item into nodes: none for flags, many for quoted text, else one."""
        if self._is_next("("):
            return self._group()
        if self._is_next("\\"):
            return self._escape()
        if self._take("["):
            return [Character(self._class())]
        character = self._character("")
        if character == ".":
            has_all = "s" in self._flags
            return [Character(lambda char: has_all or char != "\n")]
        if character in "^$":
            return [Place(self._edge(character))]
        return [self._literal(character)]

    def _edge(self, character: str) -> Callable[[str, int], bool]:
        is_by_line = "m" in self._flags
        if character == "^":
            return lambda text, at: at == 0 or (is_by_line and text[at - 1] == "\n")
        return lambda text, at: at == len(text) or (is_by_line and text[at] == "\n")

    def _literal(self, character: str) -> Part:
        return Character(self._fold_case(lambda char: char == character))

    def _fold_case(self, test: Test) -> Test:
        if "i" not in self._flags:
            return test
        return lambda char: any(map(test, _cases(char)))

    def _group(self) -> Iterable[Part]:
        before = self._flags
        if self._match(_NAMED_GROUP) is not None:
            pass  # RE2 lets several have one name
        elif (flags := self._match(_FLAGS)) is not None:
            self._flags = (before | {*flags[1]}) - {*(flags[2] or "")}
            if flags[3] == ")":
                return []
        elif self._is_next("(?"):
            raise ExpressionError(f"invalid or unsupported Perl syntax: {self._text[self._at :]}")
        else:
            self._at += 1
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise UnsupportedError(f"groups are nested more than {MAX_DEPTH} deep")
        part = self._choice()
        if not self._take(")"):
            raise ExpressionError("missing closing )")
        self._depth -= 1
        self._flags = before
        return [part]

    def _escape(self) -> Iterable[Part]:
        if self._take("\\Q"):
            end = self._text.find("\\E", self._at)
            quoted = self._text[self._at : end if end >= 0 else None]
            self._at = len(self._text) if end < 0 else end + 2
            return [self._literal(character) for character in quoted]
        for spelling, is_there in _PLACES.items():
            if self._take(spelling):
                return [Place(is_there)]
        test = self._escaped_class()
        return [Character(test) if test else self._literal(self._escaped_character())]

    def _escaped_class(self) -> Test | None:
        r"""Parse a Perl class such as `\d`, or a Unicode class such as `\pL`; None if neither."""
        if (found := self._match(_PROPERTY)) is not None:
            is_negated = (found[1] == "P") != bool(found[2])
            return _negate_if(is_negated, self._fold_case(_property(found[3] or found[4] or "")))
        letter = self._text[self._at + 1 : self._at + 2]
        members = _PERL_CLASSES.get(letter.lower())
        if members is None:
            return None
        self._at += 2
        return _negate_if(letter.isupper(), self._fold_case(members.__contains__))

    def _escaped_character(self) -> str:
        begin = self._at
        if (found := self._match(_CODE)) is not None:
            code = int(found[3], 8) if found[3] else int(found[1] or found[2], 16)
            if code > _MAX_CODE_POINT:
                raise ExpressionError(f"invalid escape sequence: {found[0]}")
            return chr(code)
        self._at += 1
        character = self._character("trailing backslash at end of expression")
        if character in _CONTROLS:
            return _CONTROLS[character]
        if not character.isascii() or character.isalnum():
            raise ExpressionError(f"invalid escape sequence: {self._text[begin : self._at]}")
        return character

    def _class(self) -> Test:
        is_negated = self._take("^")
        tests: list[Test] = []
        while not tests or not self._is_next("]"):
            tests.append(self._member())
        self._at += 1
        return _negate_if(is_negated, lambda char: any(test(char) for test in tests))

    def _member(self) -> Test:
        """Parse one item inside `[...]`: a class such as `[:digit:]`, a character, or a range."""
        if (found := self._match(_NAMED_CLASS)) is not None:
            members = _CLASSES.get(found[2])
            if members is None:
                raise ExpressionError(f"invalid character class range: {found[0]}")
            return _negate_if(bool(found[1]), self._fold_case(members.__contains__))
        test = self._escaped_class() if self._is_next("\\") else None
        if test is not None:
            return test
        first = last = self._class_character()
        if self._is_next("-") and not self._is_next("-]"):
            self._at += 1
            last = self._class_character()
        if last < first:
            raise ExpressionError(f"invalid character class range: {first}-{last}")
        return self._fold_case(lambda char: first <= char <= last)

    def _class_character(self) -> str:
        if self._is_next("\\"):
            return self._escaped_character()
        return self._character("missing closing ]")


def _negate_if(is_negated: bool, test: Test) -> Test:  # noqa: FBT001 - read as a sentence
    return (lambda char: not test(char)) if is_negated else test


def _cases(character: str) -> set[str]:
    """Return the character with its upper-case and lower-case forms."""
    lower, upper = character.lower(), character.upper()
    cases = {character, lower, upper, lower.upper(), upper.lower()}
    return {case for case in cases if len(case) == 1}


def _property(name: str) -> Test:
    if name == "Any":
        return lambda _: True
    if not name or len(name) > 2 or name[1:] not in _CATEGORIES.get(name[0], ()):
        raise UnsupportedError(f"the Unicode class {name!r} is not known here")
    return lambda char: unicodedata.category(char).startswith(name)


def _is_word_edge(text: str, at: int) -> bool:
    return (at > 0 and text[at - 1] in _WORD) != (at < len(text) and text[at] in _WORD)


_PLACES: Final[dict[str, Callable[[str, int], bool]]] = {
    r"\A": lambda _, at: at == 0,
    r"\z": lambda text, at: at == len(text),
    r"\b": _is_word_edge,
    r"\B": lambda text, at: not _is_word_edge(text, at),
}
