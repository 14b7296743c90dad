"""Binary content that is not read: what counts as binary, and what to call it in a summary."""

from __future__ import annotations

from gossip.engine.limits import BINARY_SNIFF_BYTES
from gossip.schemas.summary import MEDIA

_MEDIA_MAGICS = (
    *(b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"\0\0\1\0", b"icns", b"II*\0", b"MM\0*", b"8BPS"),
    *(b"wOFF", b"wOF2", b"OTTO", b"ttcf", b"\0\1\0\0\0"),
    *(b"RIFF", b"ID3", b"OggS", b"fLaC", b"\x1a\x45\xdf\xa3"),
)
_NAMES = (
    ((b"\x7fELF", b"MZ", b"\xcf\xfa\xed\xfe", b"\xce\xfa\xed\xfe", b"\xca\xfe\xba\xbe", b"\0asm"), "program"),
    ((b"PAR1",), "Parquet file"),
    ((b"Obj\x01",), "Avro file"),
    ((b"ARROW1",), "Arrow file"),
    ((b"PGDMP",), "PostgreSQL dump"),
    ((b"REDIS0",), "Redis dump"),
    ((b"\x03\xd9\xa2\x9a",), "KeePass database"),
    ((b"\0\1\0\0Standard ",), "Access database"),
    ((b"!BDN",), "Outlook mailbox"),
    ((b"\xd4\xc3\xb2\xa1", b"\xa1\xb2\xc3\xd4", b"\n\r\r\n"), "packet capture"),
    ((b"\x80\x02", b"\x80\x03", b"\x80\x04", b"\x80\x05"), "Python pickle"),
    ((b"\xac\xed\0\x05",), "serialised Java object"),
    ((b"\x30\x81", b"\x30\x82"), "key or certificate in DER"),
    ((b"b0VIM",), "Vim swap file"),
)


def is_binary(data: bytes) -> bool:
    """Whether content that begins with `data` is binary: a NUL within the first 8 KiB, as Git decides it."""
    return data.find(b"\0", 0, BINARY_SNIFF_BYTES) >= 0


def description(head: bytes) -> str:
    """Return what binary content is, given its first bytes, or an empty string if that is not known."""
    if head.startswith(_MEDIA_MAGICS) or head[4:8] == b"ftyp":
        return MEDIA
    return next((name for magics, name in _NAMES if head.startswith(magics)), "")
