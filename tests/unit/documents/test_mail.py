"""Mail: the names and content of attachments, character sets, and Outlook's winmail.dat."""

from __future__ import annotations

import base64
import binascii

import pytest

from gossip.engine.decode.documents import extract
from gossip.engine.decode.documents.compressed_rtf import decompress_rtf
from gossip.engine.decode.documents.parts import Output
from tests.support.carriers import mail_with
from tests.support.documents import winmail


def parts(data):
    """The label, file name and text of each part of a mail that is read completely."""
    found = extract("eml", "", data)
    assert (found.problem, found.truncated) == ("", False)
    return [(part.label, part.file, part.text) for part in found.parts]


def entity(content_type, content):
    """A message with one body in base64."""
    return f"Content-Type: {content_type}\nContent-Transfer-Encoding: base64\n\n".encode() + base64.encodebytes(content)


@pytest.mark.parametrize(
    ("parameters", "name"),
    [
        ("", "attachment"),
        ("name=my keys.zip", "my keys.zip"),
        ('name="C:\\temp\\a.zip"', "a.zip"),
        ("name*=iso-8859-1'de'gr%FCn.zip", "grün.zip"),
        ("name*1*=%A9.zip; name*0*=utf-8''caf%C3", "café.zip"),
        ('name*0="long "; name*1="name.zip"', "long name.zip"),
        ('name="=?utf-8?q?caf=C3=A9.zip?="', "café.zip"),
    ],
)
def test_file_names(parameters, name):
    """In each form that mail programs write."""
    assert parts(entity(f"application/zip; {parameters}", b"PK"))[-1] == ("attachment", name, b"PK")


@pytest.mark.parametrize(
    ("charset", "codec", "text"),
    [("ks_c_5601-1987", "cp949", "비밀번호"), ("GB2312", "gbk", "密碼"), ("iso-2022-jp", "iso-2022-jp", "パスワード"),
     ("windows-1251", "cp1251", "пароль"), ("utf-16", "utf-16", "word"), ("utf-16", "ascii", "word"), ("x", "ascii", "word")],
)  # fmt: skip
def test_character_sets(charset, codec, text):
    """A wrong or unknown declaration leaves the bytes as they are."""
    assert parts(entity(f"text/plain; charset={charset}", text.encode(codec))) == [("body", "", text.encode())]


def test_a_file_in_utf16_is_not_converted_as_declared():
    """Its own mark says what it is."""
    wide = "A=1".encode("utf-16")
    assert parts(entity("text/plain; charset=windows-1252; name=a.txt", wide)) == [("attachment", "a.txt", wide)]


def test_forwarded_messages():
    """As a part, in base64, and in a digest."""
    inner = mail_with({"a.zip": b"PK"}, "hello")
    expected = [("forwarded message, body", "", b"hello\n"), ("forwarded message, attachment", "a.zip", b"PK")]
    assert parts(b"Content-Type: message/rfc822\n\n" + inner) == expected
    assert parts(b"Content-Type: multipart/digest; boundary=d\n\n--d\n\n" + inner + b"\n--d--\n") == expected
    assert parts(entity("message/rfc822", inner)) == [("attachment", "message.eml", inner)]


def test_uuencoded_files_and_flowed_text():
    """Both are in the text of a body."""
    body = b"begin 644 a.zip\n" + binascii.b2a_uu(b"PK\3\4") + b"`\nend\n"
    assert parts(b"\n" + body) == [("body", "", body), ("attachment", "a.zip", b"PK\3\4")]
    flowed = b"Content-Type: text/plain; format=flowed; delsp=yes\n\nlong \nword  \nnext\n"
    assert parts(flowed) == [("body", "", b"longword next\n")]


def test_smime_and_pgp():
    """A signed message is opened, and an encrypted one is a loss."""
    signed = bytes.fromhex("308006092a864886f70d010702 a0803080020101 308006092a864886f70d010701 a0802480")
    content = signed + b"\4\2ab\4\x81\1c\0\0"
    assert parts(entity("application/pkcs7-mime", content)) == [("signed message", "message.eml", b"abc")]
    for data in (entity("application/pkcs7-mime", b"0\x80"), b"Content-Type: multipart/encrypted; boundary=b\n\n--b--"):
        assert extract("eml", "", data).cause == "encrypted"


def test_winmail():
    """Its files are attached, and one that is cut short is a loss."""
    data = winmail("hello", {"é.zip": b"PK", "b.txt": b"b"})
    expected = [("body", "", b"hello"), ("attachment", "é.zip", b"PK"), ("attachment", "b.txt", b"b")]
    assert parts(entity("application/ms-tnef; name=winmail.dat", data)) == expected
    assert extract("eml", "", entity("application/ms-tnef", data[:18])).problem == "winmail.dat is cut short"


def test_compressed_rtf():
    """A reference to the initial dictionary, four letters, a reference that overlaps its output, and the end."""
    data = bytes(8) + b"LZFu" + bytes(4) + b"\x61\x00\x04WXYZ\x0d\x56\x0e\x10"
    assert decompress_rtf(data, Output(0)) == b"{\\rtf1" + b"WXYZ" * 3
