"""The page of findings in a real browser: what it shows, what it does, and what a hostile text cannot do."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest

from tests.support.browser import asked_for, chromium, complaints, opened
from tests.support.cli import gossip
from tests.support.lake import digest, finding, shard, unit
from tests.support.pages import SHOWN, fill, page_of
from tests.support.realgit import git

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from selenium.webdriver import Chrome
    from selenium.webdriver.remote.webelement import WebElement


@pytest.fixture(scope="module")
def browser() -> Iterator[Chrome]:
    """One for all tests."""
    with chromium() as made:
        yield made


@pytest.fixture(scope="module")
def url(browser: Chrome, tmp_path_factory: pytest.TempPathFactory) -> str:
    """The report of a known lake."""
    folder = tmp_path_factory.mktemp("report")
    fill(folder / "lake")
    (folder / "r.html").write_bytes(page_of(folder / "lake"))
    return (folder / "r.html").as_uri()


@pytest.fixture
def page(browser: Chrome, url: str) -> Iterator[Chrome]:
    """The page, opened anew. Whatever a test does, nothing is fetched and the console stays empty."""
    opened(browser, url)
    yield browser
    assert {asked for asked in asked_for(browser) if not asked.startswith(("data:", "about:"))} == {url}
    assert complaints(browser) == []


def one(page: Chrome, selector: str) -> WebElement:
    """The first element of a selector."""
    return page.find_element("css selector", selector)


def texts(page: Chrome, selector: str) -> list[str]:
    """What elements show."""
    return [element.text for element in page.find_elements("css selector", selector)]


def choose(page: Chrome, name: str, value: str) -> None:
    """Choose from a list, as a person does."""
    one(page, f"#{name} option[value='{value}']").click()


def shown(page: Chrome) -> list[int]:
    """The findings in the table, in order."""
    known = {digest("finding", number)[:12]: number for number in range(1, 8)}
    ids = page.execute_script("return [...document.querySelectorAll('tbody .row')].map((row) => row.dataset.id)")
    return [known[name] for name in ids]


def test_numbers(page: Chrome) -> None:
    """Headline, figures and the rows of what is open: the most urgent first."""
    assert one(page, "h1").text == "4 open secrets"
    assert one(page, ".lead").text == ("In 2 targets, 1 still in the current files, 2 only in history.")
    assert dict(zip(texts(page, "dt"), texts(page, "dd"), strict=True)) == {
        "High": "2", "Medium": "1", "Low": "1", "Places": "8", "Longest": "3 months", "Median exposure": "7 weeks",
        "Fixed": "1", "Accepted": "1", "No secret": "1",
    }  # fmt: skip
    assert one(page, "summary").text.startswith(
        "3 things were not scanned: missing-object 1, too-large 1, unreadable 1"
    )
    assert one(page, "#count").text == "1 to 4 of 4"
    assert shown(page) == [7, 1, 2, 6]
    assert texts(page, "tbody .row:nth-child(3) td") == [
        "Medium", "other", "GSPT...(20)", "repo", "b.ini\n:3", "1", "2025-12-01", "Ann", "In history",
    ]  # fmt: skip


def test_filters(page: Chrome) -> None:
    """Each narrows what the others leave; counts say what a choice would give; the address keeps it all."""
    one(page, "#levels .high").click()
    assert shown(page) == [7, 1]
    choose(page, "status", "all")
    assert shown(page) == [7, 5, 4, 3, 1]
    choose(page, "target", "repo")
    assert texts(page, "#status option") == ["Any status", "Open (1)", "Accepted (1)", "Fixed (1)", "No secret (1)"]
    one(page, "#q").send_keys("BOB old.py")
    assert shown(page) == [1]
    opened(page, page.current_url)
    assert texts(page, "tbody .row .path") == ["src/\napp.py\n:2"]
    assert one(page, "#q").get_attribute("value") == "BOB old.py"
    one(page, "#clear").click()
    assert shown(page) == [7, 1, 2, 6]


def test_a_chart_leads_to_its_findings(page: Chrome) -> None:
    """The row of a rule is a link, for a mouse and for a keyboard."""
    one(page, "figure a[href='#rule=other']").click()
    assert (shown(page), one(page, "#rule").get_attribute("value")) == ([2], "other")


def test_sorting(page: Chrome) -> None:
    """A head sorts by its column, then the other way round, and says so."""
    choose(page, "status", "all")
    for order in ([7, 6, 5, 4, 3, 2, 1], [1, 2, 3, 4, 5, 6, 7]):
        one(page, "th.date button").click()
        assert shown(page) == order
    assert one(page, "th.date").get_attribute("aria-sort") == "ascending"
    one(page, "th.path button").click()
    assert shown(page) == [7, 2, 1, 3, 4, 5, 6]


def test_keyboard(page: Chrome) -> None:
    """Search, walk, open and close without a mouse."""
    from selenium.webdriver import ActionChains, Keys

    def press(*keys: str) -> WebElement:
        ActionChains(page).send_keys(*keys).perform()
        return page.switch_to.active_element

    assert press("/").get_attribute("id") == "q"
    press("repo", Keys.TAB, Keys.TAB, Keys.TAB, Keys.TAB)
    one(page, "#rows button").send_keys("")
    page.execute_script("document.querySelector('#rows button').focus()")
    assert press(Keys.ARROW_DOWN).text == "Medium"
    press(Keys.ARROW_UP, Keys.ENTER)
    assert [text.split("\n")[0] for text in texts(page, ".more li")] == ["src/app.py:2:1", "src/old.py:11:1"]
    press(Keys.ENTER)
    assert texts(page, ".more li") == []


def test_every_control_has_a_name(page: Chrome) -> None:
    """For those who hear the page."""
    controls = page.find_elements("css selector", "button, select, input, a, summary")
    nameless = [element for element in controls if element.is_displayed() and not element.accessible_name]
    assert [element.get_attribute("outerHTML") for element in nameless] == []


def test_hostile_texts_are_texts(page: Chrome) -> None:
    """They are shown as they are, but for what steers a screen, and make no element."""
    one(page, "#rows button").click()
    one(page, "summary").click()
    assert one(page, "tbody .rule").text == SHOWN
    for place in (".more li bdi", ".more aside b", ".lost li:nth-child(1)", "tbody .who", "tbody .secret"):
        assert SHOWN in "".join(texts(page, place)), place
    assert SHOWN in " ".join(texts(page, "#rule option"))
    assert page.find_elements("css selector", "img, iframe, body script ~ script ~ script, [onerror]") == []


def test_dark_and_light(page: Chrome) -> None:
    """The switch holds when the page is loaded again."""
    ground = "return getComputedStyle(document.body).backgroundColor"
    light = page.execute_script(ground)
    one(page, "#theme").click()
    dark = page.execute_script(ground)
    page.refresh()
    assert (page.execute_script(ground), light != dark) == (dark, True)
    one(page, "#theme").click()


def test_on_a_telephone(page: Chrome) -> None:
    """Nothing is wider than the screen."""
    size = page.get_window_size()
    page.set_window_size(500, 900)
    one(page, "#rows button").click()
    assert page.execute_script("return document.documentElement.scrollWidth - innerWidth") <= 0
    page.set_window_size(size["width"], size["height"])


def test_a_report_of_a_scan(browser: Chrome, tmp_path: Path) -> None:
    """The same page, without what only a lake knows."""
    (tmp_path / "a.txt").write_text("GSPTOKEN123456Q")
    (tmp_path / "rules.toml").write_text(
        "[[rules]]\nid = 'token'\nregex = 'GSPTOKEN[0-9]{6}Q'\nkeywords = ['gsptoken']\n"  # gossip:allow
    )
    rules = str(tmp_path / "rules.toml")
    ran = gossip("scan", "-q", str(tmp_path / "a.txt"), "--rules", rules, "-o", str(tmp_path / "r.html"))
    assert ran.code == 1, ran.err
    opened(browser, (tmp_path / "r.html").as_uri())
    assert (one(browser, "h1").text, texts(browser, "dt")) == ("1 secret", ["High", "Medium", "Low", "Places"])
    assert texts(browser, "tbody .row .path") == ["a.txt\n:1"]
    assert list(filter(None, texts(browser, "h2"))) == ["By rule"]
    assert complaints(browser) == []


def test_all_outputs_name_the_same_place(browser: Chrome, tmp_path: Path) -> None:
    """Of secrets that were moved and renamed, removed, and amended away. The first has a link."""
    app, (kept, removed, amended) = tmp_path / "app", (f"t = glpat-{'Zt5mB7cWx2KqJ9vLs'}00{n}\n" for n in range(3))
    git(tmp_path, "init", "-q", "app")
    git(app, "remote", "add", "origin", "git@github.com:acme/app.git")
    for text, more in ((kept + removed, ()), (f"\n\n{amended}", ()), ("\n" * 40 + kept, ("--amend",))):
        (app / "a.ini").write_text(text)
        git(app, "add", ".")
        git(app, "commit", "-qm", "Edit", *more)
    link = f"https://github.com/acme/app/blob/{git(app, 'rev-parse', 'HEAD').decode().strip()}/a.ini#L41"
    git(app, "mv", "a.ini", "z.ini")
    git(app, "commit", "-qm", "Rename")
    wanted = [("in files", "z.ini:41"), ("only in history", "a.ini:2"), ("unreachable", "a.ini:3")]
    for line in ("scan app --all -o a.txt -o a.html", "scan app --all --state st", "findings -f table --state st"):
        assert (
            re.findall(r"  (\w+(?: \w+)*), added .*\n +(\S+)", gossip(*line.split(), cwd=tmp_path).out.decode())
            == wanted
        )
    blocks = re.findall(r"(?s)  at +app/(\S+):5.*?  state +([^\n]+)", (tmp_path / "a.txt").read_text())
    assert sorted(block[::-1] for block in blocks) == wanted
    gossip("report", "--state", "st", "-o", "b.html", cwd=tmp_path)
    for name in ("a.html", "b.html"):
        opened(browser, (tmp_path / name).as_uri() + "#sort=state")
        assert [text.replace("\n", "") for text in texts(browser, ".row .path")] == [
            f"{place}settings" for _, place in wanted
        ]
        assert texts(browser, ".row .state") == ["In files", "In history", "Unreachable"]
        assert (
            one(browser, ".lead").text
            == "1 still in the current files, 1 only in history, 1 only in unreachable Git objects."
        )
        one(browser, "#rows button").click()
        assert browser.find_element("link text", "z.ini:41:5").get_attribute("href") == link
        assert complaints(browser) == []
    record = gossip("findings", "--state", "st", "--status", "present", cwd=tmp_path).records[0]
    for places in (record["occurrences"], gossip("scan", "app", cwd=tmp_path).findings):
        assert [place["link"] for place in places if place["line"] == 41] == [link]


def test_roles_and_folded_rows(browser: Chrome, tmp_path: Path) -> None:
    """Four values under one name share a row. The id of any finding of a secret opens its row."""
    flood = [finding(n, path="README.md", role="documentation", name_hash="ab") for n in range(1, 5)]
    generic = finding(6, secret=2, finding_id="f" * 64, rule_id="guess", tags=("generic",), role="test")
    writer = shard(tmp_path / "lake")
    writer.add(unit(1, [*flood, finding(5, role="code"), generic]))
    writer.commit()
    file = tmp_path / "r.html"
    file.write_bytes(page_of(tmp_path / "lake"))
    opened(browser, file.as_uri())
    assert (shown(browser), texts(browser, "h1, .path small, .fold, #count")) == (
        [5, 4],
        ["5 open secrets", "documentation", "Show 3 similar values in this file", "1 to 2 of 2, and 3 folded"],
    )
    one(browser, ".fold button").click()
    assert shown(browser) == [5, 4, 3, 2, 1]
    choose(browser, "role", "test")
    assert shown(browser) == [2]
    opened(browser, f"{file.as_uri()}#id={'f' * 12}")
    assert texts(browser, ".more aside p")[1] == "Also found by guess."
    assert complaints(browser) == []
