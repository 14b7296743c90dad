"""Decides which cells of a table are named as secrets, by the heading of their column or by the cell before them.

The tables of all formats go through this class row by row, so the same cells give the same secrets in each format.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from itertools import count, takewhile

from gossip.engine.structure.names import may_name_secret, read_name
from gossip.schemas import lazy

Cells = Mapping[int, bytes]
"""The cells of a row that are not empty, by the number of their column, from left to right."""
Named = list[tuple[int, bytes]]
"""The column and the name of each cell of a row that may hold a secret."""

_NAME_BYTES_MAX, _NAME_SPACES_MAX = 96, 5
_NAME = lazy.regex(
    rb"""((?:[\x80-\xff][@-~]?+|[^\x00-\x09\x0b\x0c\x0e-\x1f!"$%;<=>?@\[\]^{|}(),\x80-\xff])+)"""
    rb"""(?:\([^()]*\)|\[[^\[\]]*\])?[ *:]*"""
)
"""A name, which may be followed by a remark in brackets."""
_ALTERNATIVE = lazy.regex(rb"(?i)(?<=[a-z])(?: ?/ ?| or )(?:pin(?:[ -]?code)?|code|key)\Z")
"""The end of a heading such as `Password / PIN`."""
WIDE_CHARACTER = lazy.regex(rb"[\x80-\xff][@-~]?")
"""In Shift JIS, GBK and Big5, the second byte of a character can be ASCII."""
_ENGLISH = lazy.regex(rb"(?i)pass(?!wort)|pw|secret\b|token|key")
_OTHER_SENSE = frozenset({"identified", "placeholder", "ticket"})
"""In a table these words nearly always have another sense, such as the ticket of an issue tracker."""
_TITLE_ROWS_MAX = 8
"""After more rows than this without a gap, a row is taken to belong to their table."""
_SENTENCES_MAX = 3
"""A column with this many more sentences than other cells holds text, unless its heading had familiar neighbours."""
_SENTENCE = lazy.regex(rb"://|: +[^ *]|(?:\.|\xe3\x80\x82)\s*\Z")
_PHRASE = lazy.regex(rb"[A-Za-z0-9]++(?: [a-z0-9]++){2,}[!0-9]?|[A-Za-z0-9]{4,6}+(?: [A-Za-z0-9]{4,6}+){3,}")
"""The passwords that have spaces: a pass phrase, and groups of generated characters."""
_SPACE = lazy.regex(rb"\s|\xc2\xa0")
_DIGITS = b"0123456789"
_LABEL = lazy.regex(
    rb"(?:(?:(?:[A-Z]?[a-z]++(?:[A-Z][a-z]{2,}+)*[A-Z]*+|[A-Z]{2,}+[a-z]*+|[A-Z])[0-9]{0,2}|[0-9]{1,4})"
    rb"(?![A-Za-z0-9])|[\s_./()\[\]#%:?*&+,'-]++)*"
)
"""Words and short numbers, as in most headings."""
_ADDRESS = lazy.regex(rb"[a-z]+://|[^\s@]+@[\w-]+\.[a-z]")
_PIECE = lazy.regex(rb"[A-Z]?[a-z]+|[A-Z]|[0-9]+|[^\w\x80-\xff.-]")
_RANDOM_PIECES_MIN, _PIECE_BYTES_MAX, _JUDGED_BYTES = 5, 3, 64
_HEADING_WORD = lazy.regex(
    rb"(?i)(?<![a-z])(?:(?:user|host|login|first|last)?name|user|login|account|e-?mail|host|server|system|service|site"
    rb"|url|id|ip|port|title|type|notes?|comments?|description|owner|role|status|date|value|benutzer(?:name)?"
    rb"|utilisateur|identifiant|usuario|utente|gebruiker)s?(?![a-z0-9])|"
    + "Логин|Пользователь|用户|用戶|账号|帳號|ユーザ|아이디|사용자".encode()
)
_HASH = lazy.regex(
    rb"(?:0x|\\x)?(?:[0-9a-f]{32}|[0-9A-F]{32})(?:[0-9a-fA-F]{8}){0,12}(?::\S+)?\Z"
    rb"|(?:[A-Za-z0-9+/]{27}=|[A-Za-z0-9+/]{43}=|[A-Za-z0-9+/]{86}==)\Z"
    rb"|\{[A-Za-z][\w-]{2,16}\}(?<!\{noop\})\S{20}|\w{0,16}\$\$?[\w-]{1,16}\$[\w=,./+$-]{20,}\Z"
    rb"|AQAAAA[EI]AA|![A-Za-z0-9]{40}\Z"
)
"""How applications store passwords: a bare digest, the schemes of LDAP and Spring, crypt's and Django's formats,
ASP.NET Identity's, and Django's mark for an account without a password.
"""


def is_secret_name(cell: bytes) -> bool:
    """Whether the text of a cell is the name of a secret."""
    # Without their numbers, many cells of a column are equal.
    return len(cell) <= _NAME_BYTES_MAX and _is_secret_name(cell.rstrip(_DIGITS))


@lru_cache(maxsize=4096)
def _is_secret_name(cell: bytes) -> bool:
    if b"--BEGIN " in cell or b"--END " in cell:  # the first or last line of an armoured key
        return False
    cell = _ALTERNATIVE.sub(b"", cell)
    found = _NAME.fullmatch(cell) if may_name_secret(cell) else None
    if found is None or _SENTENCE.search(found[1]) or found[1].strip().count(b" ") > _NAME_SPACES_MAX:
        return False
    if _is_random(found[1]) and not is_label(found[1]):
        return False
    name = read_name(found[1])
    return name.telling and _OTHER_SENSE.isdisjoint(name.words) and not read_name(cell).against


def _is_random(cell: bytes) -> bool:
    """Whether a cell looks generated: it has no spaces, and the kind of its characters changes often."""
    text = cell[:_JUDGED_BYTES] if cell.isascii() else WIDE_CHARACTER.sub(b"\x80\x80", cell[:_JUDGED_BYTES])
    pieces = len(_PIECE.findall(text))
    return b" " not in text and pieces >= _RANDOM_PIECES_MIN and pieces * _PIECE_BYTES_MAX >= len(text)


def is_label(cell: bytes) -> bool:
    """Whether a cell has only words and short numbers."""
    return _LABEL.fullmatch(cell if cell.isascii() else WIDE_CHARACTER.sub(b"a ", cell)) is not None


def _is_text(cell: bytes) -> bool:
    """Whether a cell holds a sentence or foreign words, which the scorer would take for random characters."""
    if not cell.isascii():
        return _SPACE.search(cell) is not None or not (_is_random(cell) or cell.translate(None, _DIGITS) != cell)
    if not _SPACE.search(cell):
        return False
    joined = cell.replace(b" ", b"", 1)
    return not (_PHRASE.fullmatch(cell) or (_is_random(joined) and not _SPACE.search(joined) and not is_label(cell)))


def _is_value(cell: bytes) -> bool:
    """Whether a cell is clearly data, and not a heading."""
    return not is_label(cell) and (_is_random(cell) or _ADDRESS.match(cell) is not None)


class Grid:
    """Follows the rows of a sheet, which may hold titles, several tables, and names with values beside them."""

    def __init__(self) -> None:
        self.columns: dict[int, bytes] = {}
        """The names of the columns that hold secrets."""
        self._heading: frozenset[bytes] = frozenset()
        self._sure = False
        """False if the heading may instead be a name with its value."""
        self._sentences: int | None = None
        """How many more sentences than other cells the columns have had; None if the heading is not in doubt."""
        self._headed: frozenset[int] = frozenset()
        """The columns that have a heading, if that was the last row."""
        self._after_gap = False
        self._widths = (0, 0)
        """The number of cells in the last two rows."""
        self._rows = self._widest = 0
        """The number of rows since the last gap, and the most cells in one of them."""

    def follow(self, cells: int) -> None:
        """Record a row that has this many cells that are not empty, without reading it."""
        self._widths = (self._widths[1], cells)
        self._rows, self._widest = (self._rows + 1, max(self._widest, cells)) if cells else (0, 0)

    def gap(self) -> None:
        """Record an empty row or a title, after which another table may begin."""
        self._after_gap, self._widths, self._rows, self._widest = True, (0, 0), 0, 0

    def head(self, cells: Cells) -> None:
        """Take a row as the heading of the following rows."""
        self.columns = {column: text for column, text in cells.items() if is_secret_name(text)}
        self._heading, self._sure = frozenset(cells.values()), True
        self._sentences = None

    def named(self, cells: Cells, *, may_head: bool = True) -> Named:
        """Return the named cells of the next row. `may_head` is False if the format says that the row is data."""
        if self._headed:
            self._spread(cells)
        named = self._named(cells, may_head=may_head)
        self._after_gap = not cells
        self.follow(len(cells))
        kept = [(column, name) for column, name in named if not _is_text(cells[column])]
        if self._sentences is not None:
            self._sentences += len(named) - 2 * len(kept)
            if self._sentences >= _SENTENCES_MAX:
                self.columns, self._sentences = {}, None
        return kept

    def _spread(self, cells: Cells) -> None:
        """Give a name to all columns over which its cell is merged, if this row has a second heading for each."""
        headed, self._headed = self._headed, frozenset()
        if (headed <= cells.keys() and len(headed) > 1) or not all(map(is_label, cells.values())):
            return
        for column, name in list(self.columns.items()):
            following = takewhile(lambda at: at in cells and at not in headed, count(column + 1))
            self.columns.update(dict.fromkeys(following if column in cells else (), name))

    def _named(self, cells: Cells, *, may_head: bool) -> Named:
        below = [(column, name) for column, name in self.columns.items() if column in cells]
        if self._sure and below and not any(is_label(cells[column]) for column, _ in below):
            return _without_hashes(below, cells)
        names = [column for column, text in cells.items() if is_secret_name(text)]
        if self._sure and below:
            # A cell such as `GitHub token` describes its row, and `secret` may be somebody's password.
            beside = _beside(cells, [column for column in names[:1] if column == below[0][0] == next(iter(cells))])
        else:
            beside = _beside(cells, names)
        if may_head and self._is_heading(cells, names):
            # Without evidence, this may be a row of the same table that happens to hold only words.
            familiar = self._familiar(cells)
            earlier = self.columns if self._sure and not familiar else {}
            self.head(cells)
            self._headed = frozenset(cells)
            self._sentences = None if familiar or earlier else 0
            self.columns, self._sure = earlier | self.columns, not beside
            return beside
        return list((dict(beside) | dict(_without_hashes(below, cells))).items())

    def _is_heading(self, cells: Cells, names: list[int]) -> bool:
        texts = list(cells.values())
        if not names:
            ends = self._after_gap and bool(self.columns) and len(texts) > 1
            return ends and all(map(is_label, texts)) and 2 * self._familiar(cells) >= len(texts)
        if _is_other_table(cells, names) or texts[0].isdigit() or 4 * sum(map(_is_value, texts)) > len(texts):
            return False
        if any(_is_random(cells.get(column + 1, b"")) and not is_label(cells[column + 1]) for column in names):
            return False
        if not (self._sure and self.columns):
            if self._rows > _TITLE_ROWS_MAX and len(texts) <= self._widest:
                return all(map(is_label, texts)) and 2 * self._familiar(cells) >= max(1, len(texts) - len(names))
            if self._rows and all(cells[column].lower() == b"pass" for column in names):
                return self._familiar(cells) > 0  # else it is the result of a test
            # After rows that are as wide, this is more likely one of them, as in a list of translations.
            return min(self._widths) < len(texts) or self._familiar(cells) > 0
        if len(texts) == 1 or not all(is_label(cells.get(column, b"")) for column in self.columns):
            return False
        return self._after_gap or self._familiar(cells) > 0

    def _familiar(self, cells: Cells) -> int:
        """Return how many cells, besides names of secrets, are common headings or were in the last heading."""
        others = (
            text for text in cells.values() if text.count(b" ") < 2 and not is_secret_name(text) and is_label(text)
        )
        return sum(text in self._heading or _HEADING_WORD.search(text) is not None for text in others)


def _is_other_table(cells: Cells, names: list[int]) -> bool:
    """Whether a row gives one name in several languages, or heads the counts of tests that pass and fail."""
    for column in names:
        name, following = cells[column], cells.get(column + 1, b"")
        if name.lower() == b"pass" and any(text.lower().startswith(b"fail") for text in cells.values()):
            return True
        same = is_secret_name(following) and read_name(name).kind == read_name(following).kind
        if same and name[-4:] != following[-4:] and not (_ENGLISH.search(name) and _ENGLISH.search(following)):
            return True
    return False


def _beside(cells: Cells, names: list[int]) -> Named:
    """Return the cells that follow a name in their row, unless they look like the next heading."""
    columns = list(cells) if names else []
    named: Named = []
    wanted = set(names)
    for at, column in enumerate(columns[:-1]):
        if column not in wanted or columns[at + 1] in wanted:
            continue
        value = cells[columns[at + 1]]
        if not is_label(value):
            named.append((columns[at + 1], cells[column]))
        elif not _HEADING_WORD.search(value) and (len(columns) == 2 or value.count(b" ") + value.count(b"-") > 2):
            named.append((columns[at + 1], cells[column]))  # a password that is made of words
        if not at and _is_random(value) and not is_label(value):
            # A table may have a row for each name and a column for each environment.
            further = takewhile(lambda other: _is_random(cells[other]) and other not in wanted, columns[2:])
            named += [(other, cells[column]) for other in further]
    return named


def _without_hashes(named: Named, cells: Cells) -> Named:
    return [(at, name) for at, name in named if not (_HASH.match(cells[at]) and read_name(name).kind == "password")]
