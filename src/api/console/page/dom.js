// Rendering. Views describe the page with `h`, and `fill` changes only what differs from the last description. So a
// refresh keeps the focus, the selection, scroll positions and typed text. Nothing here accepts markup.

const SVG = 'http://www.w3.org/2000/svg';
const SVG_TAGS = new Set(['svg', 'path', 'polyline', 'line']);
const TICK_MS = 1000;

const DESCRIPTION = Symbol('what an element shows');
const SLOT = Symbol("a node's identity among its siblings");

/**
 * Describes an element. `options` has the attributes, and: `on` (listeners), `vars` (CSS variables), `class` (may be a list
 * with gaps) and `key`, which identifies an item of a changing list. Children are texts, descriptions and lists; null and
 * false leave a gap. Passing the same description again skips the comparison.
 */
export const h = (tag, options = {}, ...children) => ({ tag, options, children });

const isAbsent = (value) => value === null || value === undefined || value === false;

/** Gives each child a slot: its key, or else its position. Gaps count, so a part that appears does not shift the others. */
function collect(children, path, slots) {
  children.forEach((child, i) => {
    if (Array.isArray(child)) {
      collect(child, `${path}${i}.`, slots);
    } else if (!isAbsent(child) && child !== '') {
      const keyed = child.options?.key !== undefined && `${child.tag}/${path}:${child.options.key}`;
      slots.set(keyed && !slots.has(keyed) ? keyed : `${child.tag}/${path}${i}`, child);
    }
  });
  return slots;
}

function dispatch(event) {
  const result = this[DESCRIPTION].options.on?.[event.type]?.(event);
  redraw();
  if (result instanceof Promise) result.finally(redraw);
}

const classOf = (value) => [value].flat().filter(Boolean).join(' ') || null;

function setOption(element, name, value, before) {
  if (name === 'on') {
    for (const type of Object.keys(value ?? {})) element.addEventListener(type, dispatch);
  } else if (name === 'vars') {
    for (const [variable, text] of Object.entries(value ?? {})) element.style.setProperty(`--${variable}`, text);
  } else if (name === 'class') {
    if (classOf(value) !== classOf(before)) element.setAttribute(name, classOf(value) ?? '');
  } else if (name === 'value' || name === 'checked') {
    if (element[name] !== value) element[name] = value ?? '';
  } else if (isAbsent(value)) {
    element.removeAttribute(name);
  } else if (name !== 'key') {
    element.setAttribute(name, value === true ? '' : value);
  }
}

function update(node, description) {
  if (node.nodeType === Node.TEXT_NODE) {
    if (node.data !== String(description)) node.data = description;
    return;
  }
  const before = node[DESCRIPTION];
  if (before === description) return;
  node[DESCRIPTION] = description;
  fill(node, description.children); // first, because a <select> needs its options before its value
  for (const name of Object.keys({ ...before?.options, ...description.options })) {
    const [value, old] = [description.options[name], before?.options[name]];
    if (value !== old) setOption(node, name, value, old);
  }
}

function create({ tag }) {
  if (!tag) return document.createTextNode('');
  return SVG_TAGS.has(tag) ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

const isInUse = (node) => node.contains(document.activeElement) || node.contains(getSelection().anchorNode);

/** Makes an element's children match the descriptions. */
export function fill(parent, ...children) {
  const slots = collect(children, '', new Map());
  const known = new Map();
  for (const node of [...parent.childNodes]) {
    if (slots.has(node[SLOT])) known.set(node[SLOT], node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [slot, description] of slots) {
    const node = known.get(slot) ?? Object.assign(create(description), { [SLOT]: slot });
    update(node, description);
    // A move would take the focus and the selection from a node, so the other nodes move around such a node.
    if (node === next || (known.has(slot) && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

const mounted = new Map();
let isScheduled = false;

/** Keeps the children of `element` equal to `render()`. Returns a function that ends this, and removes the element. */
export function mount(element, render) {
  mounted.set(element, render);
  fill(element, render());
  return () => {
    mounted.delete(element);
    element.remove();
  };
}

/** Updates the page now, for a caller that needs the new elements. */
export function redrawNow() {
  isScheduled = false;
  for (const [element, render] of mounted) fill(element, render());
}

/** Updates the page after the current task. Listeners and data sources do that automatically. */
export function redraw() {
  if (!isScheduled) queueMicrotask(() => isScheduled && redrawNow());
  isScheduled = true;
}

/** Updates the page, and focuses the first element that matches. */
export function focusOn(selector, options = {}) {
  redrawNow();
  document.querySelector(selector)?.focus(options);
}

// Keeps ages and countdowns current.
setInterval(() => document.hidden || redraw(), TICK_MS);

/** Wraps a costly function, and calls that function again only for other arguments. */
export function memo(compute) {
  let last = null;
  return (...parts) => {
    if (!last || parts.some((part, i) => part !== last.parts[i])) last = { parts, result: compute(...parts) };
    return last.result;
  };
}
