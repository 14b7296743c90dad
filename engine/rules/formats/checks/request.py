"""Translates another tool's request, given as templates, to keys of `[rules.live]`, and refuses harmful requests.

A request is harmful if it has side effects, costs money or goes to the wrong server. The rules that the tools ship are
listed by id; other rules, and later versions, are judged by the words in the request.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any
from urllib.parse import parse_qsl

from gossip.engine.live.requests import HTTPS
from gossip.engine.live.templates import slots
from gossip.engine.rules.formats.checks.values import ANY_SLOT, BASE64, ESCAPED, SECRET_SLOT, Untranslated, Values, cut

ACTS = "the request acts or costs"
_ELSEWHERE = "the request goes to a stranger's account, or to an address that refuses this kind of secret"
_OF_BETTERLEAKS = MappingProxyType(
    {
        ACTS: """
            abuseipdb-api-key aikido-ci-token amplitude-secret-key apollo-api-key brave-search-api-key
            configcat-sdk-key configcat-sdk-key-extended devcycle-client-sdk-key devcycle-mobile-sdk-key
            devcycle-server-sdk-key gitlab-rrt kagi-api-key mem0-api-key openweather-api-key perplexity-api-key
            proof-full-access-api-key snowflake-programmatic-access-token tableau-personal-access-token unkey-root-key
            vercel-ai-gateway-key virustotal-api-key voyageai-api-key weatherstack-api-key zai-api-key
        """,
        _ELSEWHERE: """
            github-app-token github-refresh-token gitlab-cicd-job-token gitlab-deploy-token gitlab-ptt
            gitlab-runner-authentication-token gitlab-runner-authentication-token-routable
        """,
    }
)
_OF_KINGFISHER = MappingProxyType(
    {
        ACTS: """
            anthropic appsynergy audd bitcoinaverage brandfetch carboninterface cloudimage cloudmersive conversiontools
            databox deepai delighted digitalocean.2 enigma eraser ethplorer finicity.2 html2pdf mesibo metrilo
            microsoftteamswebhook moderation msteams nightfall notify.line oopspam paralleldots pastebin paymongo
            pubnub.1 pypi recaptcha refiner salescookie shotstack slack.4 speechtextai squareup tefter tineswebhook
            uclassify unplugg uri voiceflow zapierwebhook

            alchemy apilayer aviationstack blocknative bscscan calendarific calorieninja clearbit coinapi coinlayer
            coinlib countrylayer cryptocompare currencyfreaks currencylayer currencyscoop currentsapi dandelion debounce
            etherscan exchangerateapi exchangeratesapi extractorapi fastforex finage financialmodelingprep findl finnhub
            fixerio flightapi flightlabs foursquare fxmarket geoapify geocode geocodify geoipifi getemail getgeoapi
            glassnode graphhopper guardian hereapi holidayapi iconfinder iexapis iexcloud infura intrinio ip2location
            ipapi ipgeolocation ipinfo ipinfodb ipstack kickbox languagelayer lexigram linkpreview mailboxlayer mapquest
            marketstack mediastack moralis nasdaqdatalink newsapi newscatcher numverify oanda opencagedata openuv
            openweather owlbot pandascore pdflayer peopledatalabs pixabay polygon positionstack powrbot proxycrawl
            pubnub.2 rapidapi rawg ritekit scrapeowl scraperapi scraperbox scrapestack scrapfly scrapingant scrapingbee
            screenshotapi screenshotlayer selectpdf serpstack simfin spoonacular sportsmonk stockdata stormglass
            technicalanalysisapi ticketmaster tiingo timezoneapi tomtom travelpayouts twelvedata twitter.v1 upcdatabase
            userstack vatlayer verimail veriphone visualcrossing vpnapi walkscore weatherbit weatherstack webscraping
            worldcoinindex worldweather yelp youtube zenrows zerobounce zipcodeapi zipcodebase
        """,
        _ELSEWHERE: """
            adafruitio coveralls dynatrace gitlab.2 gitlab.3 hiveage jira.2 paypal.2 pipedrive signaturit simvoly
            statuspal swiftype teamworkcrm teamworkdesk teamworkspaces
        """,
    }
)
_OF_VELES = MappingProxyType({ACTS: "bitwardenoauth2access"})
_NEVER = MappingProxyType(
    {
        prefix + name: why
        for prefix, lists in (("", _OF_BETTERLEAKS), ("kingfisher.", _OF_KINGFISHER), ("veles.secrets/", _OF_VELES))
        for why, names in lists.items()
        for name in names.split()
    }
)
"""The reason for refusing a check, by rule id. An id without its number covers all numbers."""
_NUMBER = re.compile(r"\.[0-9]+$")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
_ACTING = frozenset(
    {"add", "cancel", "create", "delete", "disable", "invalidate", "logout", "publish", "remove", "reset", "revoke"}
    | {"rotate", "send", "set", "start", "track", "trigger", "update", "upload"}
    | {"completion", "completions", "convert", "embeddings", "enrich", "generate", "generations", "geocode", "render"}
    | {"scan", "scrape", "translate"}
)
"""Words in a path or query that indicate a side effect, whatever the method."""
_LOOK_UP = re.compile(r"[?&](?:q|query|url)=")
_MUTATION = re.compile(r"\bmutation\b")
_READ_ONLY = frozenset(
    {"check", "get", "graphql", "info", "introspect", "list", "me", "ping", "self", "status", "test", "userinfo"}
    | {"validate", "verify", "whoami"}
)
_ISSUING = frozenset({"token"})
_SIGNING_IN = frozenset({"authenticate", "login", "signin"})
_JSON, _FORM = "application/json", "application/x-www-form-urlencoded"
_OF_THE_CLIENT = frozenset({"user-agent", "connection", "accept-encoding", "content-length"})
"""Headers that describe the HTTP client; Gossip sends its own."""
_SELF_HOSTED = frozenset(
    {"api.github.com", "gitlab.com", "sentry.io", "circleci.com", "app.terraform.io", "sourcegraph.com"}
)
"""Public servers of products that can also be self-hosted."""
_ADDRESS = re.compile(r"((?:\{[^{}]*\}|[^/?{}])*)(.*)", re.DOTALL)
_LEADING = re.compile(r"\{(\w+)\}(?=/|$)")
_ORIGIN = re.compile(r"\((?:\?P<\w+>)?https(?::\\?/\\?/)[^/()]*\)")
"""A group that finds `https://` and a host."""
_DOMAIN = re.compile(r"[a-z0-9-]*(?:\.[a-z0-9-]+){2,}")
_BASIC = re.compile(f"(?i)basic {BASE64}([^{BASE64}]*){BASE64}")
_NO_ENDPOINT = re.compile(r"^[^a-z0-9]+|[^a-z0-9._-]+")
_FIELD = re.compile(r"[^\s={}]+=\S*")
WHOLE_FILE = "its secret is a whole file, and kind google-service-account asks about the id of a key"


def refuse_listed(rule_id: str) -> None:
    """Raise Untranslated for a rule whose check is known to do harm."""
    name = rule_id.removeprefix("betterleaks.")
    if why := _NEVER.get(name) or _NEVER.get(_NUMBER.sub("", name)):
        raise Untranslated(why)


def effect_of(method: str, path: str, body: str) -> str:
    """Return the `effect` of a request, empty for none. Raises Untranslated if it may have other side effects."""
    words = {word.lower() for word in _WORD.findall(ANY_SLOT.sub(" ", path))}
    # Using a refresh token often replaces it, which locks its owner out.
    refreshes = "refresh_token" in path + body and SECRET_SLOT in (path + body).rpartition("refresh_token")[2][:16]
    if words & _ACTING or refreshes or _LOOK_UP.search(path) or _MUTATION.search(body):
        raise Untranslated(ACTS)
    if method != "POST":
        return ""
    words = {word.lower() for word in _WORD.findall(ANY_SLOT.sub(" ", path).partition("?")[0])}
    if words & _SIGNING_IN and not words & {"introspect", "userinfo"}:
        return "counts"
    if words & _ISSUING and not words & (_READ_ONLY - {"get"}):
        return "issues"
    if not words & _READ_ONLY:
        raise Untranslated("a POST whose path does not show that it only asks")
    return ""


def request_keys(method: str, url: str, headers: dict[str, str], body: str, values: Values) -> dict[str, Any]:
    """Return the keys that define the request and its destination. Raises Untranslated."""
    if method not in ("GET", "HEAD", "POST"):
        raise Untranslated(f"method {method[:20]}")
    host, path = _address(url.strip(), values)
    effect = effect_of(method, path, body)
    table: dict[str, Any] = {"request": f"{method} {HTTPS}{host}{path}", **_host_keys(host, values.rule.id)}
    kept = {name: value for name, value in headers.items() if name.lower() not in _OF_THE_CLIENT or "{" in value}
    if body.strip():
        table |= _body(body.strip(), kept)
    table |= _headers(kept) | values.table() | ({"effect": effect} if effect else {})
    # The marks BASE64 and ESCAPED, as JSON writes them.
    written = json.dumps(table)
    if "\\u0000" in written or "\\u0001" in written:
        raise Untranslated("a value is encoded in a place where Gossip does not encode it")
    return table


def _address(url: str, values: Values) -> tuple[str, str]:
    """Return the host and the path of a URL template."""
    if url.startswith(SECRET_SLOT):
        raise Untranslated("the secret is an address, and to call it may act")
    leading = _LEADING.match(url)
    if leading and _ORIGIN.search(values.source(leading[1])[0]):
        url = HTTPS + cut(leading[0], "after", "/") + url[leading.end() :]
    found = _ADDRESS.fullmatch(url.removeprefix(HTTPS))
    if not url.startswith(HTTPS) or found is None:
        raise Untranslated("the address is not known to be https")
    host, path = found.groups()
    if SECRET_SLOT in host or "@" in ANY_SLOT.sub("", host):
        raise Untranslated("the secret or a login is in the host")
    folders = path.partition("?")[0]
    for slot in ANY_SLOT.findall(folders):
        # The other tools send a slash as it is; Gossip would escape it, which gives a different URL.
        if ESCAPED + slot not in folders and any(values.may_hold(name, "/") for name, _ in slots(slot)):
            raise Untranslated("a value in the path may have a slash")
    return host, path.replace(ESCAPED, "")


def _host_keys(host: str, rule_id: str) -> dict[str, Any]:
    if "{" not in host:
        return {"selfHosted": True} if host.lower() in _SELF_HOSTED else {}
    suffix = host.rpartition("}")[2].lower().removesuffix(":443")
    endpoint = _NO_ENDPOINT.sub("", rule_id.lower())[:100] or "other"
    return {"hosts": [f"*{suffix}"] if _DOMAIN.fullmatch(suffix) else [], "endpoint": endpoint}


def _body(body: str, headers: dict[str, str]) -> dict[str, Any]:
    """Return the key `json` or `form`, and remove from `headers` the content type that the key implies."""
    name = next((name for name in headers if name.lower() == "content-type"), "")
    kind = headers.get(name, _JSON if body[0] in "{[" else _FORM).lower()
    if kind in (_JSON, _FORM):
        headers.pop(name, None)
    if kind.startswith(_FORM) and all(map(_FIELD.fullmatch, body.split("&"))):
        fields = parse_qsl(body.replace(ESCAPED, ""), keep_blank_values=True)
        if len(dict(fields)) == len(fields):
            return {"form": dict(fields)}
    elif "json" in kind:
        try:
            document = json.loads(body, object_pairs_hook=_object, parse_constant=_no_value, strict=False)
        except ValueError:
            document = None
        if isinstance(document, dict | list):
            return {"json": document}
    raise Untranslated("the body is neither JSON nor a form")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    if any(value is None or "{" in key for key, value in pairs):
        raise Untranslated("the body has null, or a value as a key")
    return dict(pairs)


def _no_value(name: str) -> None:
    raise ValueError(name)


def _headers(headers: dict[str, str]) -> dict[str, Any]:
    logins: dict[str, Any] = {}
    others = {}
    for name, value in headers.items():
        is_login = name.lower() == "authorization" and not logins
        if is_login and (basic := _BASIC.fullmatch(value.strip())):
            logins["basic"] = basic[1]
        elif is_login and value.startswith("Bearer "):
            logins["bearer"] = value.removeprefix("Bearer ").strip()
        elif (name.lower(), value) != ("accept", _JSON):
            others[name] = value.strip()
    return logins | ({"headers": others} if others else {})


def kind_keys(kind: str, secret: str, near: Mapping[str, str], values: Values) -> dict[str, Any]:
    """Return the check of a signed `kind` from the templates of its key and its other values. Raises Untranslated."""
    entries = {name: values.near.get(slot[1:-1]) for name, slot in near.items()}
    if secret != SECRET_SLOT:
        raise Untranslated(f"its secret is not the key that kind {kind} signs with")
    if not all(entries.values()):
        raise Untranslated(f"no component gives what kind {kind} needs")
    return {"kind": kind, "with": entries}
