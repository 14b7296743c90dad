"""Reversible text encodings: finding them in a buffer, and decoding them.

Each module holds one family. A transform offers `forms` (expressions that are independent of any rule), turns hits into
spans, and decodes each span into a `Decoded`, which maps decoded bytes back to the outer buffer.
"""

from __future__ import annotations

from gossip.engine.decode.transforms.base import Decoded, Form, Hit, Transform
from gossip.engine.decode.transforms.base64_ import Base64
from gossip.engine.decode.transforms.decoration import Decoration
from gossip.engine.decode.transforms.escapes import BackslashEscape, HtmlEntity, Percent, QuotedPrintable
from gossip.engine.decode.transforms.hex_ import Hex
from gossip.engine.decode.transforms.prefixes import LinePrefix

__all__ = ["DECORATIONS", "TRANSFORMS", "Decoded", "Form", "Hit", "Transform"]

TRANSFORMS: tuple[Transform, ...] = (
    Base64(),
    Hex(),
    Percent(),
    BackslashEscape(),
    HtmlEntity(),
    QuotedPrintable(),
    Decoration(),
    LinePrefix(),
)
"""The transforms, in the order in which they are tried. A probe of a compiled program refers to one by its index."""
DECORATIONS = tuple(number for number, one in enumerate(TRANSFORMS) if isinstance(one, Decoration | LinePrefix))
"""The indexes of the two transforms that remove decoration, in that order."""
