"use strict";
// Loads, searches, filters and sorts the findings. Only `unpack` accesses the page, and only to read it.

const LEVELS = ["high", "medium", "low"];
const URGENCY = { live: 3, limited: 2, unclear: 1, unasked: 1, revoked: 0 };
const DEFAULTS = {
  q: "", level: "", status: "open", now: "", rule: "", target: "", verdict: "", role: "", sort: "", page: "1",
  id: "", shared: "", by: "", span: "", order: "-open", health: "",
};
const FILTERS = ["level", "status", "now", "rule", "target", "verdict", "role"];
const FOLDED_MIN = 4;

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
const holder = (column, word) => reader(column, (text) => text !== null && `${text}`.toLowerCase().includes(word));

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
    this.likenesses = new Array(this.size);
    /** The groups of similar rows that the user has unfolded. */
    this.unfolded = new Set();
  }

  /** The roles of all files that hold a secret. */
  roles(row) {
    const roles = [];
    for (let at = this.first[row]; at < this.first[row + 1]; at++) {
      if (!roles.includes(this.place.role(at))) roles.push(this.place.role(at));
    }
    return roles;
  }

  named(row, id) {
    return this.of.id(row) === id || this.of.other_ids(row).split(" ").includes(id);
  }

  /** What rows must share to be folded: the file, the name, and all that says what to do about them. */
  likeness(row) {
    if (this.likenesses[row]) return this.likenesses[row];
    const { of, place } = this, at = this.shown(row);
    return (this.likenesses[row] = [
      of.target(row), place.path(at), place.inside(at), place.name(at), of.rule(row), of.level(row), of.status(row),
      of.verdict(row), this.now(row), Date.parse(of.expires(row)) <= Date.now(),
    ].join("\n"));
  }

  /** Keep the first of many similar rows. `hidden` has the number of the others, by the row that was kept. */
  fold(rows) {
    const sizes = new Map(), hidden = new Map();
    for (const row of rows) sizes.set(this.likeness(row), (sizes.get(this.likeness(row)) || 0) + 1);
    const kept = rows.filter((row) => {
      const key = this.likeness(row), size = sizes.get(key);
      if (size >= FOLDED_MIN && !this.unfolded.has(key)) {
        hidden.set(row, size - 1);
        sizes.set(key, 0);
      }
      return size > 0;
    });
    return { rows: kept, hidden };
  }

  now(row) {
    const state = this.of.state(row);
    if (state === "removed") return this.of.unreachable(row) ? "unreachable" : "history";
    if (state === "branch") return state;
    return state === "open" ? "unknown" : "files";
  }

  /** The place that the terminal names too: one with the secret's role, in the current files or else the first. */
  shown(row) {
    const { presence, commit, path, line, role } = this.place;
    const order = (a, b) => !commit(b) - !commit(a) || (path(a) > path(b)) - (path(a) < path(b)) || line(a) - line(b);
    let best = -1;
    for (let at = this.first[row]; at < this.first[row + 1]; at++) {
      if (role(at) !== this.of.role(row)) continue;
      if (best < 0 || (presence(at) === "present" && (presence(best) !== "present" || order(at, best) < 0))) best = at;
    }
    return Math.max(best, this.first[row]);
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

  /** Sort rows stably by a column. Without one, they stay in the order of what to do first. */
  sorted(by, rows) {
    if (by === DEFAULTS.sort) return rows;
    const keys = this.keys(by.replace("-", "")), sign = by.startsWith("-") ? -1 : 1;
    return rows.sort((a, b) => sign * (keys[a] - keys[b]));
  }

  /** For each row whether it holds every word, in the finding itself or in one of its places. */
  search(text) {
    const found = new Uint8Array(this.size).fill(1), { findings, places } = this.data;
    for (const word of text.toLowerCase().split(/\s+/).filter(Boolean)) {
      const own = [
        "id", "other_ids", "rule", "other_rules", "description", "preview", "target", "reason", "decided_by", "facts",
        "labels", "owners",
      ].map((name) => holder(findings[name], word));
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

  /** The rows of `among` that pass all filters, sorted; and how many rows each value of each filter would give. */
  filter(state, among) {
    const found = this.search(state.q), levels = state.level.split(",").filter(Boolean), rows = [];
    const computed = { now: (row) => this.now(row), role: (row) => this.roles(row) };
    const read = FILTERS.map((name) => computed[name] || this.of[name]);
    const passes = FILTERS.map((name) => {
      if (name === "level") return (value) => !levels.length || levels.includes(value);
      if (name === "role") return (roles) => !state.role || roles.includes(state.role);
      return (value) => !state[name] || state[name] === "all" || state[name] === value;
    });
    const counts = FILTERS.map(() => new Map());
    for (const row of among) {
      if (!found[row] || (state.shared && this.of.shared(row) !== state.shared)) continue;
      let misses = 0, missed = -1;
      for (let at = 0; at < passes.length; at++) {
        if (!passes[at](read[at](row))) [misses, missed] = [misses + 1, at];
      }
      if (!misses) rows.push(row);
      if (misses > 1) continue;
      for (let at = 0; at < passes.length; at++) {
        if (misses && at !== missed) continue;
        const value = read[at](row);
        for (const one of Array.isArray(value) ? value : [value]) counts[at].set(one, (counts[at].get(one) || 0) + 1);
      }
    }
    const counted = Object.fromEntries(FILTERS.map((name, at) => [name, counts[at]]));
    return { rows: this.sorted(state.sort, rows), counts: counted };
  }
}
