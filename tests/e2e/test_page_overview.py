"""The page answers a manager's questions in a real browser. All numbers were counted by hand from `teams.py`."""

import pytest
from selenium.webdriver import Keys
from selenium.webdriver.support.ui import WebDriverWait

from gossip.connectors.lake.filters import Wanted
from tests.e2e.test_page import choose, one
from tests.support.browser import SECONDS, chromium, complaints, opened
from tests.support.pages import SHOWN
from tests.support.teams import write_page


@pytest.fixture(scope="module")
def browser():
    """One browser for all tests."""
    with chromium() as made:
        yield made


@pytest.fixture(scope="module")
def url(browser, tmp_path_factory):
    """The report of all teams."""
    return write_page(tmp_path_factory.mktemp("teams") / "r.html", Wanted())


@pytest.fixture
def page(browser, url):
    """The page, opened anew. The console stays empty, and no hostile text becomes an element."""
    opened(browser, url)
    yield browser
    assert (complaints(browser), lines(browser, "img, [onerror], bdi *")) == ([], [])


def lines(page, selector):
    """The text of each visible element, with bars between its cells or lines."""
    script = """return [...document.querySelectorAll(arguments[0])].filter((one) => one.checkVisibility())
        .map((one) => one.innerText.trim().replace(/[\\t\\n]+/g, '|'))"""
    return page.execute_script(script, selector)


def follow(page, selector):
    """Follow a link with the keyboard, and return the targets of the findings that it leads to."""
    one(page, selector).send_keys(Keys.ENTER)
    WebDriverWait(page, SECONDS, 0.02).until(lambda _: lines(page, "#findings:focus"))
    return sorted(lines(page, "#rows .target"))


def test_open_secrets_by_team_and_by_owner(page):
    """A team without findings has a row. A retired target is not counted, and an owner's case does not matter."""
    assert lines(page, "h1, dl div:last-child") == ["5 open secrets", "Retired|1"]
    assert lines(page, "#groups tbody tr") == [
        "payments|3|2|0|6 days|30 days|1 of 2",
        "No team|1|1|0|under a day|\u2013|0 of 1",
        f"{SHOWN}|1|1|\u22121|\u2013|\u2013|1 of 1",
        "data|0|0|0|\u2013|\u2013|0 of 1",
    ]
    one(page, "#groups th[data-name=value] button").send_keys(Keys.ENTER)
    assert lines(page, "#groups td button") == ["No team", SHOWN, "data", "payments"]
    choose(page, "by", "owner")
    assert lines(page, "#groups td :is(button, a)") == [
        "No code owner", "1", SHOWN, "1", "@ann", "3", "@org/ops", "1",
    ]  # fmt: skip
    assert follow(page, "#groups tr:nth-child(3) a") == ["billing", "billing", "web"]


def test_open_over_time(page):
    """The arrow keys go through the weeks. A retirement closes a secret on its own date."""
    slider, weeks = one(page, "#trend input"), []
    for key in (Keys.END, Keys.LEFT, Keys.HOME):
        slider.send_keys(key)
        weeks.append(slider.get_attribute("aria-valuetext"))
    assert weeks == [
        "2026-01-26 to 2026-02-01: 5 open, 1 introduced, 1 left the files, 2 closed",
        "2026-01-19 to 2026-01-25: 6 open, 0 introduced, 1 left the files, 1 closed",
        "2025-07-16 to 2025-07-20: 1 open, 1 introduced, 0 left the files, 0 closed",
    ]
    choose(page, "span", "30")
    one(page, "#trend input").send_keys(Keys.HOME)
    assert lines(page, ".readout") == ["2026-01-03: 6 open|0 introduced|0 left the files|0 closed"]


def test_time_to_fix(page):
    """It uses the date of the commit and not of the scan, is never negative, and leaves out false findings."""
    assert lines(page, "#fixing :is(.figure, tbody tr)") == [
        "2 days|3 left the files", "30 days|2 marked as fixed",
        "under a day|1|0", "1 to 6 days|1|0", "1 to 4 weeks|1|1", "1 to 3 months|0|1", "3 to 12 months|0|0",
        "1 to 5 years|0|0", "longer|0|0",
    ]  # fmt: skip
    assert lines(page, "#exposure :is(b, td)") == ["40 days", "0", "1", "1", "2", "1", "0", "0"]
    choose(page, "span", "30")
    assert lines(page, "#fixing .figure") == ["10 days|1 left the files", "40 days|1 marked as fixed"]


def test_secrets_in_most_targets(page):
    """A row leads to the targets in which the secret is open."""
    assert lines(page, "#spread li") == ["a... token|3 targets", "c... token|2 targets"]
    assert follow(page, "#spread a") == ["billing", "checkout", "web"]
    choose(page, "status", "retired")
    assert lines(page, "#rows :is(.target, .state)") == ["legacy", "Retired"]


def test_a_secret_on_another_branch(page):
    """It is neither in the current files nor only in history. Its row names its labels and owners."""
    choose(page, "now", "branch")
    one(page, "#rows button").click()
    assert lines(page, ".lead, #rows .state, .more p")[:6] == [
        "In 4 targets, 0 still in the current files, 1 on another branch.", "On a branch", "Token of the tests.",
        "team: payments", f"Owned by {SHOWN}", "Show it in all targets",
    ]  # fmt: skip


def test_coverage(page):
    """The worst targets come first. The error of a target that has recovered is not shown."""
    assert lines(page, ".unread a, #coverage :is(b, li)") == [
        "2 targets are failing or not read yet",
        "2 of 5 targets",
        f"checkout|Failing|{SHOWN}, since 2026-01-31, last read 2026-01-30",
        "new|Never read",
        "tools|Not read lately|last read 2026-01-24",
        "web|Read in part|last read 2026-01-30, 2 not scanned",
    ]
    one(page, "[aria-label='Next targets']").send_keys(Keys.ENTER, Keys.ENTER)
    last = ["billing|Read|last read 2026-01-30, 1,200 commits", "legacy|Retired|last read 2026-01-30"]
    assert lines(page, "#coverage :is(li, :focus)") == [*last, "Next"]
    one(page, "[aria-label='Long list of targets']").click()
    assert lines(page, "#coverage li > :first-child") == ["checkout", "new", "tools", "web", "billing", "legacy"]
    choose(page, "health", "ok")
    opened(page, page.current_url)
    assert lines(page, "#coverage li") == last[:1]


def test_a_team_narrows_the_page(page):
    """Controls keep the focus, and the address keeps the choice, even of a hostile label."""
    one(page, "#groups td button").send_keys(Keys.ENTER)
    assert lines(page, "#within, .figure b, :focus, #spread li, #chips button, #count") == [
        "Showing 3 of 5 open secrets", "3 open", "6 days", "30 days", "20 days", "payments", "a... token|2 targets",
        "1 of 2 targets", "team: payments", "1 to 3 of 3",
    ]  # fmt: skip
    one(page, "#chips button").send_keys(Keys.ENTER)
    one(page, "#choices > :nth-child(2)").send_keys(Keys.DOWN)
    assert lines(page, "#count") == ["1 to 4 of 4"]
    page.switch_to.active_element.send_keys(Keys.DOWN)
    opened(page, page.current_url)
    assert lines(page, "#chips button, #rows .target") == [f"{SHOWN}: __proto__", "web"]


def test_an_address_that_matches_nothing(page, url):
    """An old link must not show another team's findings."""
    opened(page, f"{url}#label.gone=x&by=constructor&span=-1&order=x&health=x")
    assert lines(page, "#within, #coverage .hint, #count") == [
        "Showing 0 of 5 open secrets", "No target matches.", "No finding matches.",
    ]  # fmt: skip
    one(page, "#widen").click()
    assert lines(page, "#count") == ["1 to 5 of 5"]


def test_pages_without_findings_or_labels(page, tmp_path):
    """A page without findings says that nothing was read. One without labels says where to add them."""
    opened(page, write_page(tmp_path / "a.html", Wanted(targets=("new",))))
    assert lines(page, "h1, .unread a, h2, #coverage li") == [
        "No secrets found", "1 target is failing or not read yet", "Coverage", "new|Never read",
    ]  # fmt: skip
    opened(page, write_page(tmp_path / "b.html", Wanted(targets=("tools",))))
    assert lines(page, "#choices select, #groups td:first-child") == ["tools"]
    assert lines(page, "#groups .hint")[0].startswith("To compare teams, give the targets a label")


def test_over_100_000_findings(page, tmp_path):
    """The numbers stay right, and the document stays small."""
    opened(page, write_page(tmp_path / "a.html", Wanted(), copies=12_000))
    choose(page, "choices", "payments")
    assert lines(page, "#within, #groups tbody tr:first-child") == [
        "Showing 36,000 of 60,000 open secrets", "payments|36,000|24,000|0|6 days|30 days|1 of 2",
    ]  # fmt: skip
    assert page.execute_script("return document.querySelectorAll('*').length") < 1000


def test_on_a_phone(page):
    """Long labels do not make the page wider than the screen."""
    one(page, "#groups tr:nth-child(3) button").click()
    screen = {"width": 360, "height": 740, "deviceScaleFactor": 1, "mobile": True}
    page.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)
    width = page.execute_script("return document.documentElement.scrollWidth")
    page.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
    assert width == 360
