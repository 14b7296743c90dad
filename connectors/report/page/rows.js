"use strict";
// Loads, searches, filters and sorts the findings. Only `unpack` accesses the page, and only to read it.

const LEVELS = ["high", "medium", "low"];
const URGENCY = { live: 3, limited: 2, unclear: 1, unasked: 1, revoked: 0 };
const DEFAULTS = {
  q: "", level: "", status: "open", now: "", rule: "", target: "", verdict: "", sort: "-level", page: "1", id: "",
};
const FILTERS = ["level", "status", "now", "rule", "target", "verdict"];

async function unpack(text) {
  const packed = atob(text), bytes = new Uint8Array(packed.length);
  for (let i = 0; i < packed.length; i++) bytes[i] = packed.charCodeAt(i);
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json();
}

/** A column is a list of values, or the distinct values (`of`) and, if there are several, each row's index (`at`). */
function reader(column, read = (value) => value) {
  if (!column.of) return (row) => read(column[row]);
  const { of, at } = column, known = of.map(read), [only] = known;
  return at ? (row) => known[at[row]] : () => only;
}

/** Return a test for whether a row's text contains a word. Repeated text is searched once. */
const holder = (column, word) => reader(column, (text) => text !== null && text.toLowerCase().includes(word));

const readers = (columns) =>
  Object.fromEntries(Object.entries(columns).map(([name, column]) => [name, reader(column)]));

class Rows {
  constructor(data) {
    this.data = data;
    this.of = readers(data.findings);
    this.place = readers(data.places);
    this.size = data.size;
    /** Index of each finding's first occurrence, followed by the total number of occurrences. */
    this.first = new Int32Array(this.size + 1);
    for (let i = 0; i < this.size; i++) this.first[i + 1] = this.first[i] + this.of.places(i);
    this.keysOf = new Map();
    /** All rows in the default order: live secrets first, then the highest level, then the newest. */
    this.order = Array.from({ length: this.size }, (_, row) => row);
    const [verdict, level, date] = ["verdict", "level", "date"].map((name) => this.keys(name));
    this.order.sort((a, b) => verdict[b] - verdict[a] || level[b] - level[a] || date[b] - date[a]);
  }

  now(row) {
    const state = this.of.state(row);
    if (state === "removed") return this.of.unreachable(row) ? "unreachable" : "history";
    return state === "open" ? "unknown" : "files";
  }

  /** The place that the terminal names too: in the current files (uncommitted, then by path and line), else the first. */
  shown(row) {
    const { presence, commit, path, line } = this.place;
    const order = (a, b) => !commit(b) - !commit(a) || (path(a) > path(b)) - (path(a) < path(b)) || line(a) - line(b);
    let best = this.first[row];
    for (let at = best + 1; at < this.first[row + 1]; at++) {
      if (presence(at) === "present" && (presence(best) !== "present" || order(at, best) < 0)) best = at;
    }
    return best;
  }

  path(row, place = this.shown(row)) {
    return this.place.path(place) || this.of.target(row);
  }

  /** Sort keys of a column: one number per row. */
  keys(name) {
    if (!this.keysOf.has(name)) {
      const { of, place, first } = this;
      const key = {
        level: (row) => 2 - LEVELS.indexOf(of.level(row)),
        verdict: (row) => URGENCY[of.verdict(row)],
        rule: of.rule,
        secret: of.preview,
        target: of.target,
        path: (row) => this.path(row),
        places: of.places,
        date: of.introduced,
        who: (row) => place.who(first[row]) || "",
        state: (row) => `${of.status(row)} ${this.now(row)}`,
      }[name];
      const keys = Array.from({ length: this.size }, (_, row) => key(row));
      const numbers = typeof keys[0] === "number";
      const ranks = numbers ? null : new Map([...new Set(keys)].sort().map((text, at) => [text, at]));
      this.keysOf.set(name, numbers ? keys : keys.map((text) => ranks.get(text)));
    }
    return this.keysOf.get(name);
  }

  /** Sort rows stably by a column. */
  sorted(by, rows) {
    if (by === DEFAULTS.sort) return rows;
    const keys = this.keys(by.replace("-", "")), sign = by.startsWith("-") ? -1 : 1;
    return rows.sort((a, b) => sign * (keys[a] - keys[b]));
  }

  /** For each row whether it holds every word, in the finding itself or in one of its places. */
  search(text) {
    const found = new Uint8Array(this.size).fill(1), { findings, places } = this.data;
    for (const word of text.toLowerCase().split(/\s+/).filter(Boolean)) {
      const own = ["id", "rule", "description", "preview", "target", "reason", "decided_by", "facts"]
        .map((name) => holder(findings[name], word));
      const there = ["path", "who", "commit", "inside"].map((name) => holder(places[name], word));
      for (let row = 0; row < this.size; row++) {
        if (!found[row] || own.some((holds) => holds(row))) continue;
        found[row] = 0;
        for (let at = this.first[row]; at < this.first[row + 1] && !found[row]; at++) {
          if (there.some((holds) => holds(at))) found[row] = 1;
        }
      }
    }
    return found;
  }

  /** The rows that pass all filters, sorted; and how many rows each value of each filter would give. */
  filter(state) {
    const found = this.search(state.q), levels = state.level.split(",").filter(Boolean), rows = [];
    const read = FILTERS.map((name) => (name === "now" ? (row) => this.now(row) : this.of[name]));
    const passes = FILTERS.map((name) => {
      if (name === "level") return (value) => !levels.length || levels.includes(value);
      return (value) => !state[name] || state[name] === "all" || state[name] === value;
    });
    const counts = FILTERS.map(() => new Map());
    for (const row of this.order) {
      if (!found[row]) continue;
      let misses = 0, missed = -1;
      for (let at = 0; at < passes.length; at++) {
        if (!passes[at](read[at](row))) [misses, missed] = [misses + 1, at];
      }
      if (!misses) rows.push(row);
      if (misses > 1) continue;
      for (let at = 0; at < passes.length; at++) {
        if (misses && at !== missed) continue;
        const value = read[at](row);
        counts[at].set(value, (counts[at].get(value) || 0) + 1);
      }
    }
    const counted = Object.fromEntries(FILTERS.map((name, at) => [name, counts[at]]));
    return { rows: this.sorted(state.sort, rows), counts: counted };
  }
}
