// The table of findings, the address of the page, and its start.

const PAGE = 50, PLACES = 100, OPTIONS = 300;
const LOOK = 3000, QUIET = 5000;
const STATUS = { open: "Open", accepted: "Accepted", fixed: "Fixed", false: "No secret", retired: "Retired" };
const STATE = { present: "In files", reappeared: "In files again", branch: "On a branch", removed: "In history" };
const NOW = {
  files: "In current files", branch: "On another branch", history: "Only in history", unreachable: "Unreachable",
  unknown: "Not known",
};
const VERDICT = { live: "Live", limited: "Limited", unclear: "Unclear", unasked: "Not asked", revoked: "Revoked" };
const HEADS = {
  level: "Level", verdict: "Verdict", rule: "Rule", secret: "Secret", target: "Target", path: "Place",
  places: "Places", date: "Introduced", who: "Who", state: "State",
};
const HIGHEST_FIRST = ["level", "verdict", "places", "date"];

let findings, state, overview;
/** The chosen values of labels and the chosen owner, by the key of their dimension. */
let scope;

const mark = (verdict) => verdict !== "unasked" && el("span", { class: `mark is-${verdict}` }, VERDICT[verdict]);

const several = () => findings.data.covered.length > 1 || Object.keys(findings.data.targets).length > 1;
const columns = () => Object.keys(HEADS).filter((name) =>
  (name !== "target" || several()) && (name !== "state" || findings.data.stated)
  && (name !== "verdict" || findings.data.live));

function readAddress() {
  const given = new URLSearchParams(location.hash.slice(1));
  state = Object.fromEntries(Object.entries(DEFAULTS).map(([name, value]) => [name, given.get(name) ?? value]));
  if (!(state.sort.replace("-", "") in HEADS)) state.sort = DEFAULTS.sort;
  if (!Object.hasOwn(GROUP_HEADS, state.order.replace("-", ""))) state.order = DEFAULTS.order;
  if (!SPANS.has(state.span)) state.span = DEFAULTS.span;
  scope = new Map([...given].filter(([key]) => isScope(key)));
}

const panelChoices = () => ({ by: state.by, span: state.span, order: state.order, health: state.health });

function addressOf(view, within) {
  const changed = Object.entries(view).filter(([name, value]) => value !== DEFAULTS[name]);
  return `#${new URLSearchParams([...within, ...changed])}`;
}

/** A link to the open findings in a scope that pass some filters. */
function findingsLink(filters, within, ...children) {
  const href = addressOf({ ...panelChoices(), ...filters }, within);
  return el("a", { href, onclick: () => location.hash === href && goTo("findings") }, ...children);
}

function goTo(id) {
  $(id)?.focus({ preventScroll: true });
  $(id)?.scrollIntoView();
}

/** Narrow the page to a value of a label or to an owner. Without a value, remove that restriction. */
function narrow(key, value) {
  if (value === undefined) scope.delete(key);
  else scope.set(key, value);
  show({});
}

/** Store the view in the URL, so that it can be bookmarked, shared and reloaded. */
function writeAddress() {
  // Browsers limit the rate of URL changes. Faster typing loses an update of the URL, but the search still works.
  attempt(() => history.replaceState(null, "", addressOf(state, scope)));
}

function show(changes) {
  Object.assign(state, { page: "1", id: "" }, changes);
  writeAddress();
  draw();
}

/** Change a choice of the overview. The table of findings stays as it is. */
function showPanels(changes) {
  Object.assign(state, changes);
  writeAddress();
  overview.draw();
}

function draw() {
  overview.draw();
  if (findings.size) drawTable();
}

function drawTable() {
  const { rows: matching, counts } = findings.filter(state, overview.rows);
  const named = state.id ? matching.find((row) => findings.named(row, state.id)) : undefined;
  if (named !== undefined) findings.unfolded.add(findings.likeness(named));
  const { rows, hidden } = findings.fold(matching), folded = matching.length - rows.length;
  const pages = Math.max(1, Math.ceil(rows.length / PAGE)), opened = rows.indexOf(named);
  const wanted = opened < 0 ? parseInt(state.page, 10) || 1 : Math.floor(opened / PAGE) + 1;
  const page = Math.min(Math.max(1, wanted), pages);
  const first = (page - 1) * PAGE, shown = rows.slice(first, first + PAGE);
  state.page = String(page);
  drawFilters(counts);
  for (const head of $("heads").children) {
    const sorted = state.sort.replace("-", "") === head.dataset.name;
    head.ariaSort = sorted ? (state.sort.startsWith("-") ? "descending" : "ascending") : null;
  }
  $("rows").replaceChildren(...shown.flatMap((row) => [drawRow(row), ...drawFold(row, hidden.get(row))]));
  $("count").textContent = rows.length
    ? `${number(first + 1)} to ${number(first + shown.length)} of ${number(rows.length)}` : "No finding matches.";
  if (folded) $("count").append(`, and ${number(folded)} folded`);
  $("before").disabled = page === 1;
  $("after").disabled = page === pages;
  if (opened >= 0) toggle($("rows").querySelectorAll(".row")[opened - first], named);
}

/** The line that stands for the secrets which are folded into a row, if there are any. */
function drawFold(row, count) {
  if (!count) return [];
  const unfold = () => {
    findings.unfolded.add(findings.likeness(row));
    show({ page: state.page });
    $("rows").querySelector(`[data-id="${CSS.escape(findings.of.id(row))}"] button`).focus();
  };
  const button = el("button", { type: "button", onclick: unfold }, `Show ${number(count)} similar values in this file`);
  return [el("tr", { role: "row", class: "fold" }, el("td", { role: "cell", colspan: columns().length }, button))];
}

function drawFilters(counts) {
  if ($("q").value !== state.q) $("q").value = state.q;
  for (const button of $("levels").children) {
    button.ariaPressed = state.level.split(",").includes(button.value);
    button.lastChild.textContent = ` ${number(counts.level.get(button.value) || 0)}`;
  }
  drawChoice("verdict", counts, "Any verdict", VERDICT);
  const { retired, ...usual } = STATUS;
  const anyRetired = counts.status.has("retired") || state.status === "retired";
  drawChoice("status", counts, "Any status", anyRetired ? STATUS : usual, "all");
  drawChoice("now", counts, "Anywhere", NOW);
  drawChoice("role", counts, "Any role", Object.fromEntries(findings.data.roles.map((role) => [role, role])));
  drawChoice("rule", counts, "All rules");
  drawChoice("target", counts, "All targets");
  $("clear").hidden = ["q", "shared", ...FILTERS].every((name) => state[name] === DEFAULTS[name]);
  drawChips();
}

/** Name the restrictions that were chosen above the table. Each can be removed. */
function drawChips() {
  const chip = (label, remove) => el("button", {
    type: "button", "aria-label": `Remove the filter ${label}`, onclick: () => { remove(); goTo("findings"); },
  }, text(label));
  $("chips").replaceChildren(...[...scope].map(([key, value]) => chip(describe(key, value), () => narrow(key))));
  if (state.shared) $("chips").append(chip("one secret", () => show({ shared: "" })));
}

function drawChoice(name, counts, all, labels, none = "") {
  const count = (value) => counts[name].get(value) || 0;
  const values = labels ? Object.keys(labels) : [...counts[name].keys()];
  if (!labels) values.sort((a, b) => count(b) - count(a) || (a < b ? -1 : 1));
  const others = values.splice(OPTIONS).length;
  if (state[name] !== none && !values.includes(state[name])) values.unshift(state[name]);
  const shown = labels || findings.data.targets;
  const options = values.map((value) => new Option(`${shown[value] || value} (${number(count(value))})`, value));
  $(name).replaceChildren(new Option(all, none), ...options);
  if (others) $(name).add(el("option", { disabled: "disabled" }, `Use the search for ${number(others)} more`));
  $(name).value = state[name];
}

function drawRow(row) {
  const { of, place, first } = findings, at = first[row], status = of.status(row);
  const path = findings.path(row), cut = path.lastIndexOf("/") + 1, line = place.line(findings.shown(row));
  const now = findings.now(row) === "unreachable" ? NOW.unreachable : STATE[of.state(row)];
  const cells = {
    level: el("button", { type: "button", "aria-expanded": "false", class: `dot ${of.level(row)}` }, of.level(row)),
    verdict: mark(of.verdict(row)),
    rule: text(of.rule(row), of.description(row)),
    secret: text(of.preview(row)),
    target: text(findings.data.targets[of.target(row)], of.target(row)),
    path: el("span", { title: `${path}:${line}` }, text(path.slice(0, cut)), text(path.slice(cut)), `:${line}`,
      of.role(row) && of.role(row) !== "code" && el("small", {}, of.role(row))),
    places: number(of.places(row)),
    date: day(findings.data.kept ? of.introduced(row) : place.date(at)),
    who: text((place.who(at) || "").replace(/ <.*/, ""), place.who(at)),
    state: status === "open" ? now : STATUS[status],
  };
  const open = (event) => {
    state.id = toggle(event.currentTarget, row) ? of.id(row) : "";
    writeAddress();
  };
  return el("tr", { role: "row", class: "row", "data-id": of.id(row), onclick: open },
    ...columns().map((name) => el("td", { role: "cell", class: name }, cells[name])));
}

/** Show the places of a finding below its row, or hide them. */
function toggle(line, row) {
  const button = line.querySelector("button"), open = button.ariaExpanded !== "true";
  button.ariaExpanded = open;
  line.classList.toggle("open", open);
  if (open) {
    const about = el("section", {}, drawPlaces(row), drawAdvice(row));
    line.after(el("tr", { role: "row", class: "more" }, el("td", { role: "cell", colspan: columns().length }, about)));
  } else line.nextElementSibling.remove();
  return open;
}

function drawPlaces(row) {
  const { place, first } = findings, list = el("ul", { "aria-label": "Places" }), end = first[row + 1];
  const draw = (at) => el("li", {},
    link(place.link(at), text(`${findings.path(row, at)}:${place.line(at)}:${place.column(at)}`)),
    place.role(at) && text(place.role(at)),
    place.inside(at) && text(`inside ${place.inside(at)}`),
    text(joined([place.who(at), day(place.date(at)), place.commit(at)], "  ")),
    el("span", {}, { present: "in files", absent: "in history" }[place.presence(at)]));
  const more = (from) => {
    const to = Math.min(from + PLACES, end);
    for (let at = from; at < to; at++) list.append(draw(at));
    if (to === end) return;
    const next = () => { list.lastChild.remove(); more(to); };
    list.append(el("li", {}, el("button", { type: "button", onclick: next }, `Show more of ${number(end - to)}`)));
  };
  more(first[row]);
  return list;
}

/** The provider's verdict and its time, with any later verification that was unclear. */
function drawVerdict(row, say) {
  const { of, data: { live } } = findings, verdict = of.verdict(row), reason = of.unclear(row);
  const why = reason && (Object.hasOwn(live.reasons, reason) ? live.reasons[reason] : reason);
  const time = new Date(of.asked(row) * 60000).toISOString().slice(0, 16).replace("T", " ");
  say(mark(verdict), " ", text(live.meanings[verdict] || why));
  say(`Asked ${time} UTC`);
  if (of.facts(row)) say(el("code", {}, text(of.facts(row))));
  if (why && verdict !== "unclear") say(text(`A later verification was unclear: ${why}.`));
}

function drawSteps(row, say) {
  const { of, data } = findings, revoked = of.verdict(row) === "revoked", known = new Map(data.live?.revoke);
  // The rule whose check gave the verdict identifies the provider, even if this finding is from a generic rule.
  const { how, page } = known.get(of.said_by(row)) || known.get(of.rule(row)) || {};
  say(revoked ? "Make sure that it is revoked for good, and not only suspended."
    : "Revoke it where it was issued and replace it. Taking it out of the files is not enough.");
  if (how && !revoked) say(text(how));
  for (const url of new Set([page, ...data.references[of.rule(row)]].filter(Boolean))) {
    say(url === page ? "Revoke it at " : "Reference: ", link(url));
  }
  if (data.kept) say("Then: ", el("code", {}, `gossip findings fix ${of.id(row)} ${data.lake}`.trim()));
  if (data.kept && of.shared(row)) {
    say("Or in all targets: ", el("code", {}, `gossip findings fix --secret ${of.id(row)} ${data.lake}`.trim()));
  }
}

function drawAdvice(row) {
  const { of } = findings, status = of.status(row), about = el("aside", {});
  const say = (...parts) => about.append(el("p", {}, ...parts));
  say(el("b", {}, text(of.description(row) || of.rule(row))));
  if (of.other_rules(row)) say(text(`Also found by ${of.other_rules(row)}.`));
  if (of.labels(row).length) say(text(joined(of.labels(row).map((pair) => pair.join(": ")))));
  if (of.owners(row).length) say("Owned by ", text(joined(of.owners(row))));
  if (of.shared(row)) say(findingsLink({ shared: of.shared(row), status: "all" }, [], "Show it in all targets"));
  if (of.removed(row)) say(`It left the files on ${day(of.removed(row))}.`);
  if (status === "retired") say(`Its target was retired on ${day(of.ended(row))}.`);
  if (of.verdict(row) !== "unasked") drawVerdict(row, say);
  if (of.decided_by(row) && status !== "retired") {
    const until = of.until(row) && `until ${day(of.until(row))}`;
    say(text(joined([`${STATUS[status]} since ${day(of.decided(row))}`, until, `by ${of.decided_by(row)}`])));
  }
  if (of.reason(row)) say(text(of.reason(row)));
  const form = findings.data.forms[of.validation(row)], expires = of.expires(row);
  if (form) say(`It is ${form}.`);
  if (expires) say(text(`It ${new Date(expires) <= Date.now() ? "expired" : "expires"} on ${expires.slice(0, 10)}.`));
  if (of.unreachable(row)) say("Only in objects that no ref leads to.");
  if (status === "open") drawSteps(row, say);
  say("Finding ", el("code", {}, of.id(row)));
  return about;
}

function press(event) {
  const typing = event.target.closest("input, select");
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "/") {
    event.preventDefault();
    $("q").focus();
  }
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key], buttons = [...$("rows").querySelectorAll(".row button")];
  const next = step && event.target.closest("#findings") && buttons[buttons.indexOf(document.activeElement) + step];
  if (next) {
    event.preventDefault();
    next.focus();
  }
}

function chooseLevel(level) {
  const chosen = new Set(state.level.split(","));
  if (!chosen.delete(level)) chosen.add(level);
  show({ level: LEVELS.filter((name) => chosen.has(name)).join() });
}

function sortBy(name) {
  const [once, again] = HIGHEST_FIRST.includes(name) ? [`-${name}`, name] : [name, `-${name}`];
  show({ sort: state.sort === once ? again : once });
}

function prepareTable() {
  $("levels").append(...LEVELS.map((level) => el("button",
    { type: "button", value: level, class: `dot ${level}`, onclick: () => chooseLevel(level) }, level, el("span"))));
  $("heads").append(...columns().map((name) => el("th",
    { role: "columnheader", scope: "col", "data-name": name, class: name },
    el("button", { type: "button", onclick: () => sortBy(name) }, HEADS[name]))));
  $("status").hidden = !findings.data.kept;
  $("now").hidden = !findings.data.stated;
  $("target").hidden = !several();
  $("verdict").hidden = !findings.data.live;
  $("q").addEventListener("input", () => show({ q: $("q").value }));
  for (const name of ["verdict", "status", "now", "role", "rule", "target"]) {
    $(name).addEventListener("change", () => show({ [name]: $(name).value }));
  }
  $("filters").addEventListener("submit", (event) => event.preventDefault());
  $("clear").addEventListener("click", () => {
    show({ ...DEFAULTS, sort: state.sort, ...panelChoices() });
    $("q").focus();
  });
  for (const [name, step] of [["before", -1], ["after", 1]]) {
    $(name).addEventListener("click", () => {
      show({ page: String(Number(state.page) + step) });
      $("findings").scrollIntoView();
    });
  }
  document.addEventListener("keydown", press);
}

function followLink() {
  const section = ["findings", "coverage"].find((id) => location.hash === `#${id}`);
  if (section) writeAddress();
  else {
    readAddress();
    draw();
  }
  goTo(section || "findings");
}

function chooseTheme() {
  const root = document.documentElement.style, dark = matchMedia("(prefers-color-scheme: dark)");
  const other = () => ((root.colorScheme || (dark.matches ? "dark" : "light")) === "dark" ? "light" : "dark");
  const label = () => { $("theme").textContent = other(); };
  root.colorScheme = attempt(() => localStorage.getItem("gossip-theme")) || "";
  $("theme").addEventListener("click", () => {
    root.colorScheme = other();
    attempt(() => localStorage.setItem("gossip-theme", root.colorScheme));
    label();
  });
  dark.addEventListener("change", label);
  label();
}

/** A served page polls for a newer version, and loads it once the user has been idle for a moment. */
function follow() {
  const { state: mine } = document.body.dataset, { hostname } = location;
  let touched = 0;
  for (const act of ["keydown", "pointerdown", "wheel"]) {
    addEventListener(act, () => { touched = Date.now(); }, { passive: true });
  }
  const ask = async () => {
    const answer = await fetch("state").catch(() => null), connected = Boolean(answer?.ok);
    $("live").textContent = connected ? "Live" : `Not connected to ${hostname}`;
    $("live").classList.toggle("lost", !connected);
    const busy = Date.now() - touched < QUIET || !getSelection().isCollapsed;
    if (!connected || busy || (await answer.text()) === mine) return;
    attempt(() => sessionStorage.setItem("gossip-scroll", scrollY));
    location.reload();
  };
  if (mine) setInterval(() => document.hidden || ask(), LOOK);
}

chooseTheme();
follow();
unpack($("data").textContent).then((data) => {
  findings = new Rows(data);
  overview = new Overview(new Statistics(findings));
  if (findings.size) prepareTable();
  addEventListener("hashchange", followLink);
  readAddress();
  draw();
  const scrolled = attempt(() => sessionStorage.getItem("gossip-scroll"));
  if (scrolled) scrollTo(0, scrolled);
  else if (state.id) document.querySelector(".row.open")?.scrollIntoView({ block: "center" });
  attempt(() => sessionStorage.removeItem("gossip-scroll"));
  // For benchmarks: milliseconds from requesting the page to displaying its table.
  requestAnimationFrame(() => setTimeout(() => { document.body.dataset.ready = Math.ceil(performance.now()); }));
});
