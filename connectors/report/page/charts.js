// Draws charts. Shapes stretch to the available width, and labels are HTML, so they keep their size on a phone.

const percent = (part, whole) => `${(100 * part) / (whole || 1)}%`;
const duration = (days) => (days === null ? "–" : days ? counted(days, "day") : "under a day");
const signed = (n) => `${n > 0 ? "+" : n < 0 ? "−" : ""}${number(Math.abs(n))}`;
const hint = (words) => el("p", { class: "hint" }, words);

/** A large number with its explanation. `colour` makes it the key of a chart. */
const keyFigure = (value, words, colour) =>
  el("p", { class: "figure" }, el("b", {}, value), el("span", { class: colour && `key ${colour}` }, words));

/** An SVG picture of paths, by their class. */
function picture(box, paths) {
  const shape = (tag, attributes) => {
    const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
    return made;
  };
  const svg = shape("svg", { viewBox: box.join(" "), preserveAspectRatio: "none", "aria-hidden": "true" });
  svg.append(...Object.entries(paths).map(([name, d]) => shape("path", { class: name, d })));
  return svg;
}

const peak = ({ before, open }) => Math.max(1, before, ...open);

function lineChart(trend) {
  const line = `M0 ${-trend.before}${trend.open.map((count, at) => `L${at + 1} ${-count}`).join("")}`;
  return picture([0, -peak(trend), trend.open.length, peak(trend)], { area: `${line}V0H0Z`, line });
}

/** Open findings over time, above those that came and left. An invisible slider picks the step to spell out. */
function trendChart(trend, period, kept) {
  const { introduced, removed, closed, open } = trend, steps = open.length;
  const up = Math.max(1, ...introduced), down = Math.max(...removed);
  const bars = (counts, sign) => counts.map((count, at) => `M${at + 0.1} 0v${sign * count}h.8V0Z`).join("");
  const marker = styled(el("i"), { width: percent(1, steps) }), readout = el("p", { class: "readout" });
  const slider = el("input", { type: "range", max: `${steps - 1}`, "aria-label": `Open secrets by ${period.step}` });
  const pick = (at) => {
    const from = period.starts[at], to = (period.starts[at + 1] ?? period.last + 1) - 1;
    const parts = [
      el("span", {}, `${joined([day(from), to > from && day(to)], " to ")}: ${number(open[at])} open`),
      el("span", { class: "key came" }, `${number(introduced[at])} introduced`),
      el("span", { class: "key left" }, `${number(removed[at])} left the files`),
      el("span", {}, `${number(closed[at])} closed`),
    ].slice(0, kept ? 4 : 2);
    readout.replaceChildren(...parts);
    Object.assign(slider, { value: at, ariaValueText: joined(parts.map((part) => part.textContent)) });
    marker.style.left = percent(at, steps);
  };
  slider.addEventListener("input", () => pick(slider.valueAsNumber));
  slider.addEventListener("pointermove", ({ offsetX }) =>
    pick(Math.max(0, Math.min(steps - 1, Math.floor((steps * offsetX) / slider.offsetWidth)))));
  pick(steps - 1);
  const moves = picture([0, -up, steps, up + down], { came: bars(introduced, -1), left: bars(removed, 1) });
  const dates = [period.first, (period.first + period.last) >> 1, period.last].map((date) => el("span", {}, day(date)));
  const plot = el("div", { class: "plot" },
    el("small", {}, number(peak(trend))), lineChart(trend), moves, marker, slider);
  return el("div", {}, plot, el("p", { class: "axis" }, ...dates), readout);
}

/** A horizontal bar in parts, of which `most` fills the width. */
const bar = (counts, colours, most) => el("span", { class: "bar" },
  ...counts.map((count, at) => count && styled(el("i", { class: colours[at] }), { width: percent(count, most) })));

/** A table with a row for each class of durations, and a column of bars for each series. */
function durationChart(...series) {
  const counts = series.map(({ days }) => histogram(days)), most = Math.max(...counts.flat());
  const heads = ["Duration", ...series.map(({ name }) => name)].map((name) => el("th", { scope: "col" }, name));
  const rows = DURATIONS.map(([, label], at) => el("tr", {},
    el("th", { scope: "row" }, label),
    ...series.map(({ colour }, n) =>
      el("td", {}, el("span", { class: "amount" }, number(counts[n][at]), bar([counts[n][at]], [colour], most))))));
  return el("table", { class: "durations" },
    el("thead", { class: "unseen" }, el("tr", {}, ...heads)), el("tbody", {}, ...rows));
}
