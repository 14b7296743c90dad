// The panels above the table of findings, and the lists that narrow them to labels and an owner.

const LABEL_LISTS = 3, RANKED_SHOWN = 8, TARGETS_SHOWN = 4;
const SPANS = new Map([["", "All time"], ["365", "Last 365 days"], ["90", "Last 90 days"], ["30", "Last 30 days"]]);
/** The label and the colour of each health of a target, the most urgent first. */
const HEALTH = {
  failing: ["Failing", "high"], never_read: ["Never read", "high"], stale: ["Not read lately", "medium"],
  partial: ["Read in part", "low"], ok: ["Read", "left"], gone: ["Gone", "faint"], retired: ["Retired", "faint"],
};

const fill = (id, ...children) => $(id).querySelector("div").replaceChildren(...children.filter(Boolean));

class Overview {
  constructor(statistics) {
    const { kept, dated, size } = statistics.data;
    const pager = (id, name, count) => new Pager($(id).querySelector("ul"), name, count);
    this.statistics = statistics;
    this.groups = new GroupTable(statistics);
    this.pagers = {
      rules: pager("rules", "rules", RANKED_SHOWN), spread: pager("spread", "secrets", RANKED_SHOWN),
      coverage: pager("coverage", "targets", TARGETS_SHOWN),
    };
    const shown = {
      overview: size || kept, span: size && dated, trend: size && dated, exposure: size && dated, fixing: size && kept,
      rules: size, spread: several(), coverage: kept,
    };
    for (const [id, wanted] of Object.entries(shown)) $(id).hidden = !wanted;
    $("span").append(...[...SPANS].map(([days, label]) => new Option(label, days)));
    $("span").addEventListener("change", () => showPanels({ span: $("span").value }));
    $("health").addEventListener("change", () => showPanels({ health: $("health").value }));
    $("widen").addEventListener("click", () => {
      scope.clear();
      show({});
      $("scope").querySelector("select").focus();
    });
  }

  /** Set `rows` and `targets` to those in the scope, and draw the panels. The table's filters do not change them. */
  draw() {
    const { statistics } = this;
    if (scope.has("owner")) scope.set("owner", statistics.owner(scope.get("owner")));
    const view = addressOf(panelChoices(), scope);
    if (view === this.view) return;
    Object.assign(this, { view }, statistics.within(scope));
    const open = statistics.open(this.rows), period = statistics.period(Number(state.span));
    this.drawScope(open);
    const change = statistics.change(this.rows);
    fill("trend",
      keyFigure(`${number(open.length)} open`, `${change ? signed(change) : "±0"} in the last ${RECENT_DAYS} days`),
      trendChart(statistics.trend(this.rows, period), period, statistics.data.kept));
    this.drawFixing(period);
    this.drawExposure(open);
    this.groups.draw(period);
    this.drawRanks(open);
    this.drawCoverage();
  }

  drawScope(open) {
    const { labels, owners, data } = this.statistics;
    const usual = [...labels.slice(0, LABEL_LISTS), ...(owners.size ? ["owner"] : [])];
    const keys = [...new Set([...usual, this.groups.key, ...scope.keys()])].filter(isScope);
    // A list stays once it is shown, so that it keeps the focus and the letters that were typed into it.
    const lists = $("choices").children;
    for (const key of keys.filter((name) => !lists.namedItem(name))) {
      const onchange = ({ target }) => narrow(key, target.selectedIndex ? target.value : undefined);
      $("choices").append(el("select", { name: key, "aria-label": nameOf(key), onchange }));
    }
    for (const list of lists) this.drawChoice(list);
    $("scope").hidden = !lists.length && !(data.kept && data.size) && !state.span;
    $("span").value = state.span;
    $("widen").hidden = !scope.size;
    const all = counted(this.statistics.open(this.statistics.all).length, "open secret");
    $("within").textContent = scope.size ? `Showing ${number(open.length)} of ${all}` : "";
  }

  drawChoice(list) {
    const { statistics } = this, key = list.name, name = nameOf(key), groups = statistics.groups(key, scope);
    const counts = new Map(groups.map(({ value, rows }) => [value, statistics.open(rows).length]));
    if (scope.has(key) && !counts.has(scope.get(key))) counts.set(scope.get(key), 0);
    list.replaceChildren(new Option(`Any ${name}`),
      ...[...counts].map(([value, count]) => new Option(`${value || `No ${name}`} (${number(count)})`, value)));
    list.selectedIndex = [...counts.keys()].indexOf(scope.get(key)) + 1;
    list.classList.toggle("chosen", scope.has(key));
  }

  drawFixing(period) {
    const { removed, fixed } = this.statistics.fixTimes(this.rows, period);
    const series = [
      { name: "left the files", colour: "left", days: removed },
      { name: "marked as fixed", colour: "fixed", days: fixed },
    ];
    const figures = series.map(({ name, colour, days }) =>
      keyFigure(duration(median(days)), `${number(days.length)} ${name}`, colour));
    if (removed.length || fixed.length) {
      fill("fixing", ...figures, durationChart(...series), hint("Medians, counted from the secret’s first commit."));
    } else {
      fill("fixing", hint(`No secret has a date of removal or was marked as fixed${state.span && " in this period"}. `
        + "When you have revoked one, record it with “gossip findings fix”."));
    }
  }

  drawExposure(open) {
    const days = open.map(this.statistics.of.days);
    if (!days.length) return fill("exposure", hint("No secret is open."));
    return fill("exposure", keyFigure(duration(median(days)), "median age"),
      durationChart({ name: "open", colour: "came", days }), hint("A secret is exposed until it is revoked."));
  }

  drawRanks(open) {
    const { statistics } = this, { of } = statistics;
    const list = (id, key, least, none, label) => {
      const ranked = statistics.ranked(open, key).filter(([, rows]) => rows.length >= least);
      this.pagers[id].show(ranked, ([value, rows]) => el("li", {}, findingsLink({ [key]: value }, scope,
        ...label(rows), bar(statistics.levels(rows), LEVELS, ranked[0][1].length))));
      $(id).lastElementChild.textContent = ranked.length ? "" : none;
    };
    list("rules", "rule", 1, "No secret is open.", (rows) => [text(of.rule(rows[0])), number(rows.length)]);
    list("spread", "shared", 2, "No secret is open in more than one of these targets.", ({ 0: row, length }) => [
      el("span", {}, mark(of.verdict(row)), " ", el("code", {}, text(of.preview(row))), " ", text(of.rule(row))),
      counted(length, "target"),
    ]);
  }

  drawCoverage() {
    const { statistics, targets } = this, active = statistics.active(targets), chosen = state.health;
    this.byHealth = grouped(targets, ({ health }) => [health]);
    const kinds = Object.keys(HEALTH).filter((kind) => this.byHealth.has(kind));
    const count = (kind) => this.byHealth.get(kind).length;
    const drawn = kinds.filter((kind) => kind !== "retired" && kind !== "gone").reverse();
    const read = `${number(statistics.current(active))} of ${counted(active.length, "target")}`;
    fill("coverage", keyFigure(read, `read in the last ${STALE_DAYS} days and not failing`),
      bar(drawn.map(count), drawn.map((kind) => HEALTH[kind][1]), active.length));
    $("health").replaceChildren(new Option(`All (${number(targets.length)})`, ""),
      ...kinds.map((kind) => new Option(`${HEALTH[kind][0]} (${number(count(kind))})`, kind, false, kind === chosen)));
    $("coverage").lastElementChild.textContent = !targets.length ? "No target matches."
      : scope.has("owner") ? "These are the targets that have the selected findings." : "";
    this.drawTargets();
  }

  drawTargets() {
    const kinds = $("health").value ? [$("health").value] : Object.keys(HEALTH);
    this.pagers.coverage.show(kinds.flatMap((kind) => this.byHealth.get(kind) || []), (one) => {
      const [label, colour] = HEALTH[one.health];
      const details = joined([
        one.error, one.failing && `since ${day(one.failing)}`, one.read && `last read ${day(one.read)}`,
        one.losses && `${number(one.losses)} not scanned`,
        !one.error && (one.commits ? counted(one.commits, "commit") : one.documents && counted(one.documents, "file")),
      ]);
      return el("li", {}, text(one.short, one.target), el("span", { class: `key ${colour}` }, label), text(details));
    });
  }
}
