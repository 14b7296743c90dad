// The table that compares teams, or the groups of any other label, of owners, of targets or of rules.

const GROUPS_SHOWN = 8;
const GROUP_HEADS = {
  value: "Name", open: "Open", high: "High", change: `Last ${RECENT_DAYS} days`, trend: "Over time",
  removed: "Median to removal", fixed: "Median to fix", unread: "Targets read",
};

class GroupTable {
  constructor(statistics) {
    const { labels, owners, data, targets } = statistics;
    this.statistics = statistics;
    this.keys = [...labels, ...(owners.size ? ["owner"] : []), "target", "rule"];
    this.short = new Map([...Object.entries(data.targets), ...targets.map((one) => [one.target, one.short])]);
    this.pager = new Pager($("groups").querySelector("tbody"), "groups", GROUPS_SHOWN);
    $("groups").hidden = !data.size || !(data.kept || several() || owners.size);
    $("by").append(...this.keys.map((key) => new Option(nameOf(key), key)));
    $("by").addEventListener("change", () => showPanels({ by: $("by").value }));
  }

  get key() {
    return this.keys.includes(state.by) ? state.by : this.keys[0];
  }

  draw(period) {
    const { statistics, key } = this, { kept, dated } = statistics.data;
    const known = { change: dated, trend: dated, removed: kept, fixed: kept };
    this.period = period;
    this.groups = statistics.groups(key, scope).map((group) => this.measured(group));
    known.unread = this.groups.some(({ targets }) => targets.length);
    this.columns = Object.keys(GROUP_HEADS).filter((name) => known[name] ?? true);
    $("by").value = key;
    $("groups").querySelector("thead tr").replaceChildren(...this.columns.map((name) =>
      el("th", { scope: "col", "data-name": name }, name === "trend" ? GROUP_HEADS[name]
        : el("button", { type: "button", onclick: () => this.sortBy(name) }, GROUP_HEADS[name]))));
    $("groups").lastElementChild.textContent = joined([
      key === "owner" && "A secret with several owners counts for each of them.",
      kept && !statistics.labels.length
        && "To compare teams, give the targets a label such as “team” in the watch file or the target list.",
    ], " ");
    this.drawRows(scope.get(key) ?? this.pressed);
  }

  measured(group) {
    const { statistics } = this, { rows, targets } = group, open = statistics.open(rows);
    const levels = statistics.levels(open), { removed, fixed } = statistics.fixTimes(rows, this.period);
    return {
      ...group, levels, open: open.length, high: levels[0], change: statistics.change(rows),
      removed: median(removed), fixed: median(fixed), unread: targets.length - statistics.current(targets),
    };
  }

  sortBy(name) {
    const [once, again] = name === "value" ? [name, `-${name}`] : [`-${name}`, name];
    showPanels({ order: state.order === once ? again : once });
    this.drawRows();
    $("groups").querySelector("[aria-sort] button").focus();
  }

  /** Show the page that has the group of this value, or else the first. */
  drawRows(value) {
    const order = state.order.replace("-", ""), sign = order === state.order ? 1 : -1;
    const most = this.groups.reduce((max, { open }) => Math.max(max, open), 0);
    const sorted = [...this.groups]
      .sort((a, b) => (a[order] === null) - (b[order] === null) || sign * compare(a[order], b[order]));
    for (const head of $("groups").querySelectorAll("thead th")) {
      head.ariaSort = head.dataset.name === order ? (sign < 0 ? "descending" : "ascending") : null;
    }
    const at = Math.max(0, sorted.findIndex((group) => group.value === value));
    this.pager.show(sorted, (group) => this.drawRow(group, most), at);
  }

  /** Narrow the page to a group, or widen it again. The row is drawn anew, and keeps the focus. */
  press(value) {
    this.pressed = value;
    narrow(this.key, scope.get(this.key) === value ? undefined : value);
    this.pressed = undefined;
    [...this.pager.list.querySelectorAll("button")].find((button) => button.value === value).focus();
  }

  drawRow({ value, rows, targets, ...group }, most) {
    const { key } = this, name = (key === "target" && this.short.get(value)) || value || `No ${nameOf(key)}`;
    const leads = isScope(key) ? [{}, new Map(scope).set(key, value)] : [{ [key]: value }, scope];
    const count = findingsLink(...leads, number(group.open));
    count.ariaLabel = `${counted(group.open, "open secret")}: ${name}`;
    const label = value ? text(name, value) : el("em", {}, text(name));
    const toggle = { type: "button", value, "aria-pressed": `${scope.get(key) === value}` };
    const cells = {
      value: isScope(key) ? el("button", { ...toggle, onclick: () => this.press(value) }, label) : label,
      open: el("span", { class: "amount" }, count, bar(group.levels, LEVELS, most)),
      high: number(group.high),
      change: signed(group.change),
      trend: lineChart(this.statistics.trend(rows, this.period)),
      removed: duration(group.removed),
      fixed: duration(group.fixed),
      unread: el("span", { class: group.unread && "bad" },
        targets.length ? `${number(targets.length - group.unread)} of ${number(targets.length)}` : "–"),
    };
    return el("tr", {}, ...this.columns.map((column) =>
      el("td", { "data-name": column, role: column === "value" && "rowheader" }, cells[column])));
  }
}
