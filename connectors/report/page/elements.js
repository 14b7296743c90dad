// Builds elements. Text from scanned content, labels, rules and providers only ever becomes text nodes.

const LONG_LIST = 100;

const $ = (id) => document.getElementById(id);
const number = new Intl.NumberFormat("en").format;
const counted = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
const joined = (parts, by = ", ") => parts.filter(Boolean).join(by);

/** Run an optional action that the browser may refuse. */
function attempt(act) {
  try { return act(); } catch { return null; }
}

/** Format a day number as a date; a commit's date may be out of range. */
function day(number) {
  const date = new Date(number * 86400000);
  return number === null || isNaN(date) ? "" : date.toISOString().slice(0, 10);
}

function el(tag, attributes, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (name.startsWith("on")) made.addEventListener(name.slice(2), value);
    else if (value) made.setAttribute(name, value);
  }
  made.append(...children.filter(Boolean));
  return made;
}

/** Untrusted text, isolated so that it cannot change the direction of the text around it. */
const text = (value, title) => el("bdi", { title }, value);

const link = (url, label = url.replace(/^https?:\/\//, "")) =>
  /^https?:\/\//.test(url) ? el("a", { href: url, rel: "noreferrer noopener", target: "_blank" }, label) : label;

/** Set styles through the object model, because the page's policy forbids the attribute `style`. */
function styled(element, styles) {
  Object.assign(element.style, styles);
  return element;
}

/** Shows a long list a few items at a time, with buttons to turn the pages. */
class Pager {
  constructor(list, name, size) {
    Object.assign(this, { list, size, short: size, first: 0 });
    const button = (label, step) => el("button",
      { type: "button", "aria-label": `${label} ${name}`, onclick: () => this.turn(step) }, label);
    const resize = () => {
      this.size = this.size === size ? LONG_LIST : size;
      long.ariaPressed = this.size !== size;
      this.show(this.items, this.drawItem, this.first);
    };
    const long = el("button",
      { type: "button", "aria-label": `Long list of ${name}`, "aria-pressed": "false", onclick: resize }, "Long list");
    this.controls = el("p", { class: "pager" }, el("output"), long, button("Previous", -1), button("Next", 1));
    (list.closest(".wide") || list).after(this.controls);
  }

  /** Show the page that has the item with index `at`. */
  show(items, drawItem, at = 0) {
    Object.assign(this, { items, drawItem, first: at - (at % this.size) });
    const [count, , before, after] = this.controls.children, end = Math.min(this.first + this.size, items.length);
    this.list.replaceChildren(...items.slice(this.first, end).map(drawItem));
    this.controls.hidden = items.length <= this.short;
    count.textContent = `${number(this.first + 1)} to ${number(end)} of ${number(items.length)}`;
    // A button that is really disabled would lose the focus.
    before.ariaDisabled = this.first === 0;
    after.ariaDisabled = end === items.length;
  }

  turn(step) {
    const at = this.first + step * this.size;
    if (at >= 0 && at < this.items.length) this.show(this.items, this.drawItem, at);
  }
}
