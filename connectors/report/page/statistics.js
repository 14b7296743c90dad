// Computes the numbers of the overview for any part of the findings. Dates are days since 1970, in UTC.

const LABEL = "label.";
const STALE_DAYS = 7, RECENT_DAYS = 30;
/** Classes of durations: the exclusive upper bound in days, and the label. */
const DURATIONS = [
  [1, "under a day"], [7, "1 to 6 days"], [30, "1 to 4 weeks"], [91, "1 to 3 months"], [365, "3 to 12 months"],
  [1826, "1 to 5 years"], [Infinity, "longer"],
];
/** The steps of a trend, each with the longest span in days that it is used for. */
const STEPS = [
  { name: "day", most: 45, starts: () => true },
  { name: "week", most: 370, starts: (date) => date.getUTCDay() === 1 },
  ...[["month", 1, 5 * 366], ["quarter", 3, 15 * 366], ["year", 12, Infinity]].map(([name, months, most]) =>
    ({ name, most, starts: (date) => date.getUTCDate() === 1 && date.getUTCMonth() % months === 0 })),
];

const isScope = (key) => key === "owner" || key.startsWith(LABEL);
const nameOf = (key) => (key.startsWith(LABEL) ? key.slice(LABEL.length) : key.replace("owner", "code owner"));
const describe = (key, value) => (value ? `${nameOf(key)}: ${value}` : `no ${nameOf(key)}`);
const range = (length) => Array.from({ length }, (_, at) => at);
const compare = (a, b) => (a > b) - (a < b);
const storedValues = (column) => column.of || column;

/** The median in whole days; null if there are no values. */
function median(values) {
  const sorted = Int32Array.from(values).sort(), { length } = sorted;
  return length ? (sorted[(length - 1) >> 1] + sorted[length >> 1]) >> 1 : null;
}

function histogram(durations) {
  const counts = DURATIONS.map(() => 0);
  for (const days of durations) counts[DURATIONS.findIndex(([bound]) => days < bound)]++;
  return counts;
}

/** Group items by their values. An item with several values is in several groups. */
function grouped(items, valuesOf) {
  const groups = new Map();
  for (const item of items) {
    for (const value of valuesOf(item)) (groups.get(value) || groups.set(value, []).get(value)).push(item);
  }
  return groups;
}

/**
 * Findings are grouped by a dimension, whose key is `label.NAME`, `owner`, `target` or `rule`. A scope has pairs of a
 * key and a value. The empty value stands for a missing label or owner.
 */
class Statistics {
  constructor({ data, of, size }) {
    Object.assign(this, { data, of, all: range(size) });
    [this.earliest, this.today] = data.days;
    const fields = Object.entries(readers(data.coverage));
    this.targets = data.covered.map((short, at) =>
      ({ short, ...Object.fromEntries(fields.map(([name, read]) => [name, read(at)])) }));
    for (const target of this.targets) target.health = this.health(target);
    /** One spelling for each owner, because Git hosts ignore the case of names. */
    this.owners = new Map(storedValues(data.findings.owners).flat().sort().map((name) => [name.toLowerCase(), name]));
    const labels = [data.coverage.labels, data.findings.labels].flatMap(storedValues).flat();
    const names = [...new Set(labels.map(([name]) => name))].sort();
    this.labels = names.sort((a, b) => (b === "team") - (a === "team")).map((name) => LABEL + name);
  }

  health({ health, read, losses }) {
    if (health !== "ok") return health;
    return this.today - read > STALE_DAYS ? "stale" : losses ? "partial" : "ok";
  }

  owner(name) {
    return this.owners.get(name.toLowerCase()) ?? name;
  }

  label(key, labels) {
    return labels.find(([name]) => LABEL + name === key)?.[1] ?? "";
  }

  /** Return a function from a finding to its values in a dimension. */
  valuesOf(key) {
    const { findings } = this.data;
    if (key.startsWith(LABEL)) return reader(findings.labels, (labels) => [this.label(key, labels)]);
    if (key !== "owner") return reader(findings[key], (value) => (value === null ? [] : [value]));
    return reader(findings.owners, (all) => (all.length ? [...new Set(all.map((one) => this.owner(one)))] : [""]));
  }

  /** The findings and the targets in a scope. An owner's targets are those with findings of that owner. */
  within(scope) {
    let { all: rows, targets } = this;
    for (const [key, value] of scope) {
      const valuesOf = this.valuesOf(key);
      rows = rows.filter((row) => valuesOf(row).includes(value));
      const names = key === "owner" && new Set(rows.map(this.of.target));
      targets = targets.filter((one) => (names ? names.has(one.target) : this.label(key, one.labels) === value));
    }
    return { rows, targets };
  }

  /** The groups of a dimension, including those that have targets and no findings. Its own choice is ignored. */
  groups(key, scope) {
    const { rows, targets } = this.within([...scope].filter(([other]) => other !== key));
    const ofTarget = (one) => (key.startsWith(LABEL) ? [this.label(key, one.labels)] : key in one ? [one[key]] : []);
    const found = grouped(rows, this.valuesOf(key)), covered = grouped(this.active(targets), ofTarget);
    return [...new Set([...found.keys(), ...covered.keys()])].sort()
      .map((value) => ({ value, rows: found.get(value) || [], targets: covered.get(value) || [] }));
  }

  active(targets) {
    return targets.filter(({ health }) => health !== "retired" && health !== "gone");
  }

  /** The number of targets that were read lately and are not failing. */
  current(targets) {
    return targets.filter(({ health }) => health === "ok" || health === "partial").length;
  }

  open(rows) {
    return rows.filter((row) => this.of.status(row) === "open");
  }

  levels(rows) {
    const counts = LEVELS.map(() => 0);
    for (const row of rows) counts[LEVELS.indexOf(this.of.level(row))]++;
    return counts;
  }

  /** Pairs of a value and its rows, the largest first. */
  ranked(rows, key) {
    return [...grouped(rows, this.valuesOf(key))].sort((a, b) => b[1].length - a[1].length || compare(a[0], b[0]));
  }

  began(row) {
    return Math.max(this.earliest, Math.min(this.of.introduced(row), this.today));
  }

  /** By how much the number of open findings has grown lately. */
  change(rows) {
    const since = this.today - RECENT_DAYS;
    return rows.reduce((sum, row) => sum + (this.began(row) > since) - (this.of.ended(row) > since), 0);
  }

  /** Divide the last days, by default all since the first finding, into steps. `stepOf` has the step of each day. */
  period(days) {
    const first = days ? this.today - days + 1
      : this.all.reduce((least, row) => Math.min(least, this.began(row)), this.today - 6);
    const step = STEPS.find(({ most }) => this.today - first <= most), starts = [], stepOf = [];
    for (let at = first; at <= this.today; at++) {
      if (at === first || step.starts(new Date(at * 86400000))) starts.push(at);
      stepOf.push(starts.length - 1);
    }
    return { first, last: this.today, step: step.name, starts, stepOf };
  }

  /** For each step: the findings that were introduced, that left the files, that were closed, and open at its end. */
  trend(rows, { first, starts, stepOf }) {
    const [introduced, removed, closed] = range(3).map(() => starts.map(() => 0)), { of } = this;
    const count = (counts, date) => { if (date >= first) counts[stepOf[date - first]]++; };
    let before = 0;
    for (const row of rows) {
      const began = this.began(row), ended = of.ended(row);
      if (began < first && (ended === null || ended >= first)) before++;
      count(introduced, began);
      count(removed, of.removed(row));
      count(closed, ended);
    }
    let open = before;
    return { introduced, removed, closed, before, open: introduced.map((added, at) => (open += added - closed[at])) };
  }

  /** The days that secrets took to leave the files and to be marked as fixed, if that happened in the period. */
  fixTimes(rows, { first }) {
    const { of } = this;
    return {
      removed: rows.filter((row) => of.removed(row) >= first && of.status(row) !== "false").map(of.days_in_files),
      fixed: rows.filter((row) => of.ended(row) >= first && of.status(row) === "fixed").map(of.days),
    };
  }
}
