"""The names of secrets in languages other than English, for `read_name` and for `(?&secret-name)` in regexes.

Words are in lower case and composed. Case, decomposition, missing accents, escapes and encodings are derived from them.
A space stands for any way of joining two words.
"""
# ruff: noqa: RUF001

from __future__ import annotations

from typing import NamedTuple

NOUNS = ("password", "password code", "secret", "token", "access token", "secret key", "key")
"""The meanings that name a secret. A `password code` is a word that also means any other code, as of a product."""


class Language(NamedTuple):
    """The words of one language."""

    encodings: str
    """The legacy encodings in which it is written, separated by spaces."""
    words: str
    """Entries of the form `English meaning: word, word`, separated by semicolons."""


LANGUAGES = {
    "Chinese, simplified": Language(
        "gb18030",
        "password: 密码, 口令, 密码短语, 授权码; token: 令牌; secret key: 密钥, 秘钥, 密匙, 私钥; access: 访问; "
        "public: 公钥, 公开; name: 名称, 标识; path: 路径, 文件名; hash: 哈希",
    ),
    "Chinese, traditional": Language(
        "big5 gb18030",
        "password: 密碼, 口令, 通行碼, 授權碼; token: 令牌, 權杖; secret key: 密鑰, 金鑰, 秘鑰, 私鑰; "
        "access: 存取, 訪問; public: 公鑰, 公開; name: 名稱; path: 路徑; hash: 雜湊",
    ),
    "Japanese": Language(
        "cp932 euc_jp",
        "password: パスワード, ﾊﾟｽﾜｰﾄﾞ, パスフレーズ, パスコード, 暗証番号, 合言葉; secret: シークレット; "
        "token: トークン; secret key: 秘密鍵, 暗号鍵, 共有鍵, 共通鍵, api キー, アクセス キー, 認証キー, "
        "シークレット キー, ライセンス キー, 秘密キー, 暗号キー, 暗号化キー, 共有キー, マスター キー; "
        "access: アクセス, 認証; private: 秘密, 暗号化, 共有; public: 公開; hash: ハッシュ",
    ),
    "Korean": Language(
        "cp949",
        "password: 비밀 번호, 비번, 암호, 패스워드; secret: 시크릿; token: 토큰; "
        "secret key: api 키, 비밀 키, 인증 키, 액세스 키, 시크릿 키, 암호화 키, 개인 키, 보안 키, 라이선스 키; "
        "access: 액세스, 접근, 인증; public: 공개; name: 이름; path: 경로; hash: 해시",
    ),
    "Russian, Ukrainian, Belarusian, Bulgarian, Serbian": Language(
        "cp1251 koi8_r cp866",
        "password: пароль, парольная фраза, парольна фраза, кодовая фраза, парола, лозинка; secret: секрет; "
        "token: токен; key: ключ; access: доступа, доступу; license: лицензионный, лицензии, ліцензійний; "
        "private: секретный, секретний, закрытый, приватный, приватний, таємний, шифрования, шифрування; "
        "public: открытый, публичный, відкритий, публічний; hash: хеш, хэш",
    ),
    "Greek": Language(
        "cp1253",
        "password: κωδικός πρόσβασης, κωδικό πρόσβασης, συνθηματικό, φράση πρόσβασης; password code: κωδικός; "
        "secret: μυστικό; token: διακριτικό; key: κλειδί; access: πρόσβασης; private: ιδιωτικό; public: δημόσιο",
    ),
    "Turkish": Language(
        "cp1254",
        "password: şifre, şifresi, şifrem, parola, parolası; token: belirteç, belirteci; key: anahtar, anahtarı; "
        "access: erişim; license: lisans; private: gizli, özel; public: açık anahtar, genel anahtar",
    ),
    "Vietnamese": Language(
        "",
        "password: mật khẩu, mật mã; token: mã thông báo; "
        "secret key: khóa api, khoá api, khóa bí mật, khoá bí mật, mã bí mật, khóa truy cập; access: truy cập",
    ),
    "Indonesian, Malay": Language(
        "",
        "password: kata sandi, kata laluan; secret key: kunci api, kunci rahasia",
    ),
    "Arabic, Persian": Language(
        "cp1256",
        "password: كلمة المرور, كلمة السر, رمز عبور, گذرواژه",
    ),
    "Hebrew": Language(
        "cp1255",
        "password: סיסמה, סיסמא",
    ),
    "Hindi": Language(
        "",
        "password: पासवर्ड",
    ),
    "Thai": Language(
        "cp874",
        "password: รหัสผ่าน",
    ),
    "German": Language(
        "cp1252",
        "password: passwort, paßwort, kennwort, zugangscode; secret: geheimnis; key: schlüssel, schluessel; "
        "access: zugriffs, zugangs; license: lizenz; private: geheim, geheimer; public: öffentlicher",
    ),
    "Dutch": Language(
        "cp1252",
        "password: wachtwoord, wachtwoordzin, paswoord; secret: clientgeheim; key: sleutel; access: toegangs; "
        "private: geheime; public: openbare, publieke",
    ),
    "French": Language(
        "cp1252",
        "password: mot de passe, phrase de passe, phrase secrète, mdp; secret: secret client, secret du client; "
        "token: jeton; key: clé, clef; secret key: clé api, clé secrète; access: accès; "
        "private: privée, chiffrement; public: publique; name: id de, id du, nom de la, nom du; path: chemin",
    ),
    "Spanish, Catalan, Galician, Basque": Language(
        "cp1252 cp850 mac_roman",
        "password: contraseña, contrasenya, contrasinal, pasahitza, clave; secret: secreto; "
        "access token: token de acceso; key: llave; access: acceso; private: secreta, privada; public: pública; "
        "name: nombre de la, nombre del",
    ),
    "Portuguese": Language(
        "cp1252",
        "password: senha, palavra passe; secret: segredo; access token: token de acesso; key: chave; access: acesso; "
        "name: chave de acesso da nota, nome da, nome do",
    ),
    "Italian": Language(
        "cp1252",
        "password: parola d'ordine; secret: segreto; access token: token di accesso; key: chiave; access: accesso; "
        "private: segreta, privata; public: pubblica",
    ),
    "Swedish, Danish, Norwegian, Icelandic": Language(
        "cp1252 cp850 mac_roman",
        "password: lösenord, lösenordet, lösenfras, adgangskode, adgangskoden, kodeord, passord, passordet, "
        "lykilorð; secret: hemlighet, hemmelighed, hemmelighet; key: nyckel, nøgle, nøkkel; "
        "access: åtkomst, adgangs, tilgangs; private: hemlig, hemmelig; public: offentlig, publik",
    ),
    "Finnish, Estonian": Language(
        "cp1252",
        "password: salasana, salalause, tunnuslause, parool, salasõna; secret: salaisuus; key: avain; "
        "private: salainen, salaus; public: julkinen",
    ),
    "Polish": Language(
        "cp1250 iso8859_2 cp852",
        "password: hasło; secret: sekret; access token: token dostępu; key: klucz; access: dostępu; "
        "private: tajny, prywatny; public: publiczny",
    ),
    "Czech, Slovak": Language(
        "cp1250 iso8859_2",
        "password: heslo; secret: tajemství, tajomstvo; key: klíč, kľúč; secret key: api klíč, api kľúč; "
        "access: přístupový, prístupový; private: soukromý, súkromný; public: veřejný, verejný",
    ),
    "Hungarian": Language(
        "cp1250 cp852",
        "password: jelszó, jelszava, jelmondat; secret: titok; key: kulcs; access: hozzáférési; private: titkos; "
        "public: nyilvános",
    ),
    "Romanian": Language(
        "cp1250",
        "password: parolă; key: cheie, cheia",
    ),
    "Croatian, Slovene": Language(
        "cp1250",
        "password: lozinka, zaporka, geslo; key: ključ; private: tajni; public: javni",
    ),
    "Lithuanian": Language(
        "cp1257",
        "password: slaptažodis",
    ),
}
