// Building blocks of the views. Text from the store only ever becomes text nodes: nothing here accepts markup.

import { t } from './text.js';
import { fromText, toText } from './api.js';
import { ago, clock } from './format.js';

const SVG = 'http://www.w3.org/2000/svg';

/**
 * An element. `options`: its attributes; `on` has listeners, `vars` CSS variables, `class` may be a list with gaps.
 * Children may be texts, elements, lists and null.
 */
export function h(tag, options = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(options)) {
    if (value === null || value === undefined || value === false) continue;
    if (name === 'on') {
      for (const [event, listener] of Object.entries(value)) element.addEventListener(event, listener);
    } else if (name === 'vars') {
      for (const [variable, text] of Object.entries(value)) element.style.setProperty(`--${variable}`, text);
    } else if (name === 'class') {
      element.className = [value].flat().filter(Boolean).join(' ');
    } else if (name === 'value') {
      element.value = value;
    } else {
      element.setAttribute(name, value === true ? '' : value);
    }
  }
  element.append(...present(children));
  return element;
}

const present = (children) => children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false);

/** Replaces an element's children. */
export const fill = (element, ...children) => element.replaceChildren(...present(children));

export function drawing(tag, attributes, ...children) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

// Paths on a 16 by 16 grid.
const ICONS = {
  keys: 'M2.5 3.5h4l1.3 1.6h5.7v7.4h-11z',
  cluster: 'M8 2.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM3.8 10a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM12.2 10a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM7.1 5.6 4.7 10.2M8.9 5.6l2.4 4.6M5.6 11.8h4.8',
  leases: 'M8 2.5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 0 0 0-11zM8 5v3.2l2.2 1.3',
  watches: 'M1.8 8S4 3.9 8 3.9 14.2 8 14.2 8 12 12.1 8 12.1 1.8 8 1.8 8zM8 6.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6z',
  users: 'M6.2 2.8a2.3 2.3 0 1 0 0 4.6 2.3 2.3 0 0 0 0-4.6zM2 13.2c0-2.4 1.8-3.9 4.2-3.9s4.2 1.5 4.2 3.9M10.6 3.1a2.2 2.2 0 0 1 0 4M12 9.7c1.3.6 2 1.8 2 3.5',
  backups: 'M2.3 3h11.4v3H2.3zM3.2 6v7h9.6V6M6.4 8.6h3.2',
  clients: 'M3 13.5v-4M6.3 13.5v-11M9.7 13.5v-7.5M13 13.5v-2.5',
  search: 'M7 2.6a4.4 4.4 0 1 0 0 8.8 4.4 4.4 0 0 0 0-8.8zM10.3 10.3l3.3 3.3',
  plus: 'M8 3v10M3 8h10',
  chevron: 'M6 3.8 10.2 8 6 12.2',
  back: 'M10 3.8 5.8 8l4.2 4.2',
  close: 'M4 4l8 8M12 4l-8 8',
  more: 'M3.5 8h.01M8 8h.01M12.5 8h.01',
  copy: 'M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3',
  check: 'M3 8.5l3.3 3.3L13 5',
  edit: 'M3 13l.6-2.8 7-7 2.2 2.2-7 7zM9.4 4.4l2.2 2.2',
  trash: 'M3 4.5h10M6.2 4.5V3h3.6v1.5M4.2 4.5l.6 8.5h6.4l.6-8.5M6.8 7v3.6M9.2 7v3.6',
  undo: 'M5.5 3 2.8 5.8l2.7 2.7M3 5.8h6.3a3.6 3.6 0 0 1 0 7.2H6',
  download: 'M8 2.5v8M4.8 7.4 8 10.6l3.2-3.2M3 13.5h10',
  warning: 'M8 2.6 14 13H2zM8 6.5v3M8 11.2h.01',
  theme: 'M8 2.5a5.5 5.5 0 1 0 0 11zM8 2.5a5.5 5.5 0 0 1 0 11',
  dot: 'M8 6a2 2 0 1 0 0 4 2 2 0 0 0 0-4z',
};

export const icon = (name) =>
  drawing('svg', { viewBox: '0 0 16 16', class: `icon icon-${name}`, 'aria-hidden': 'true' },
    drawing('path', { d: ICONS[name] }));

export const button = (label, onClick, { name = null, kind = '', title = null, ...rest } = {}) =>
  h('button', { type: 'button', class: ['button', kind], title, on: { click: onClick }, ...rest },
    name && icon(name), h('span', {}, label));

/** A button that shows an icon alone. */
export const iconButton = (name, label, onClick, options = {}) =>
  h('button', { type: 'button', class: 'icon-button', title: label, 'aria-label': label, on: { click: onClick }, ...options },
    icon(name));

/** Formats a binary string, escaping invisible and bidirectional control characters: "\x00", "\u{202e}". */
export function visible(binary) {
  if (/^[\x20-\x7e]*$/.test(binary)) return binary; // the common case; the patterns below are slow to compile
  const text = toText(binary);
  const hex = (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  if (text === null) return binary.replace(/[^\x20-\x7e]/g, hex);
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cn}]/gu, (character) =>
    character.codePointAt(0) < 0x100 ? hex(character) : `\\u{${character.codePointAt(0).toString(16)}}`);
}

/** A key's name, isolated from the direction of the surrounding text. */
export const keyName = (binary, options = {}) => h('bdi', { class: 'key-name', ...options }, visible(binary));

/** A relative time. The exact time is formatted only on hover, because the first formatting is slow. */
export const timeAgo = (unixSeconds) => h('time', {
  datetime: new Date(unixSeconds * 1000).toISOString(),
  on: { pointerenter: ({ currentTarget }) => (currentTarget.title = clock(unixSeconds)) },
}, ago(unixSeconds));

export const visibleText = (text) => visible(fromText(text));

/** The same, with the search text highlighted regardless of case. */
export function foundName(binary, text) {
  const name = visible(binary);
  const at = name.toLowerCase().indexOf(text.toLowerCase());
  if (at < 0) return keyName(binary);
  const end = at + text.length;
  return h('bdi', { class: 'key-name' }, name.slice(0, at), h('mark', {}, name.slice(at, end)), name.slice(end));
}

// Messages.

const messages = h('div', { class: 'messages', role: 'status', 'aria-live': 'polite' });
document.body.append(messages);

/** Shows a message for a few seconds, or longer if there is an action. */
export function toast(text, { bad = false, action = null, label = '' } = {}) {
  const message = h('div', { class: ['message', bad && 'bad'] }, h('span', {}, text));
  const remove = () => message.remove();
  if (action) {
    message.append(button(label, () => {
      remove();
      action();
    }, { kind: 'quiet' }));
  }
  message.append(iconButton('close', t('Close'), remove));
  messages.append(message);
  setTimeout(remove, action || bad ? 15000 : 5000);
}

export const toastError = (error) => {
  if (error.name !== 'AbortError') toast(explain(error), { bad: true });
};

const EXPLAINED = [
  [/permission denied/, 'Your roles do not allow this.'],
  [/invalid auth token/, 'Your session has expired.'],
  [/no space|mvcc: database space exceeded/, 'The database is full: see the alarm under Cluster.'],
  [/the member does not answer/, 'The member is unreachable.'],
  [/no leader|leader changed|timed out/, 'The cluster has no leader at the moment. Try again in a second.'],
];

/** Explains an error to a user who does not know the API. */
export function explain(error) {
  const known = EXPLAINED.find(([pattern]) => pattern.test(error.message));
  return known ? t(known[1]) : error.message.replace(/^(etcdserver|kvorum): /, '');
}

// Dialogs.

/**
 * Opens and returns a modal dialog, with the buttons `actions`. Escape or a click outside closes the dialog. `submit`
 * handles the form; if `submit` throws, the dialog stays open and shows the error.
 */
export function openDialog(title, content, { actions = [], submit = null, wide = false, locked = false } = {}) {
  const problem = h('p', { class: 'problem', role: 'alert', hidden: true });
  const form = h('form', { method: 'dialog' },
    h('header', {}, h('h2', { id: 'dialog-title' }, title),
      !locked && iconButton('close', t('Close'), () => dialog.close())),
    h('div', { class: 'dialog-content' }, content, problem),
    actions.length > 0 && h('footer', {}, actions));
  const dialog = h('dialog', { class: wide && 'wide', 'aria-labelledby': 'dialog-title' }, form);
  dialog.showProblem = (text) => {
    problem.textContent = text;
    problem.hidden = !text;
  };
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    if (submit === null) return;
    const buttons = form.querySelectorAll('footer .button');
    buttons.forEach((each) => (each.disabled = true));
    dialog.showProblem('');
    try {
      if ((await submit(dialog)) !== false) dialog.close();
    } catch (error) {
      dialog.showProblem(explain(error));
    }
    buttons.forEach((each) => (each.disabled = false));
  });
  dialog.addEventListener('click', (event) => {
    if (event.target === dialog && !locked) dialog.close();
  });
  dialog.addEventListener('cancel', (event) => {
    if (locked) event.preventDefault();
  });
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  dialog.querySelector('[autofocus]')?.focus();
  return dialog;
}

export const submitButton = (label, { danger = false } = {}) =>
  h('button', { type: 'submit', class: ['button', danger ? 'danger' : 'primary'] }, h('span', {}, label));

export const field = (label, input, hint = null) =>
  h('label', { class: 'field' }, h('span', { class: 'label' }, label), input, hint && h('span', { class: 'hint' }, hint));

/** Gives the browser a file of these texts, bytes or blobs. */
export function download(pieces, name) {
  const link = h('a', { href: URL.createObjectURL(new Blob(pieces, { type: 'application/octet-stream' })), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60000);
}

export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Browsers offer no clipboard API over plain HTTP to a remote host.
    const area = h('textarea', { value: text, class: 'off-screen' });
    (document.querySelector('dialog[open]') ?? document.body).append(area);
    area.select();
    document.execCommand('copy');
    area.remove();
  }
  toast(t('Copied.'));
}

/** Shows the equivalent command for copying. If `text` is a function, the command is updated as `inputs` change. */
export function commandLine(text, label = t('The same on the command line'), inputs = []) {
  const write = typeof text === 'function' ? text : () => text;
  // A shell word ends at a zero byte, so the command would name another key.
  const make = () => (/\$'[^']*\\x00/.test(write()) ? t('The name of this key cannot be written in a shell.') : write());
  const code = h('code', {}, make());
  for (const input of inputs) input.addEventListener('input', () => (code.textContent = make()));
  return h('div', { class: 'command-line' }, h('span', { class: 'label' }, label),
    h('div', { class: 'command' }, code, iconButton('copy', t('Copy'), () => copy(code.textContent))));
}

/** A small menu at a button. `items`: [icon, label, action, danger]. */
export function openMenu(anchor, items) {
  const menu = h('div', { class: 'menu', role: 'menu' });
  const close = () => {
    menu.remove();
    document.removeEventListener('pointerdown', outside, true);
    anchor.setAttribute('aria-expanded', 'false');
  };
  const outside = (event) => {
    if (!menu.contains(event.target)) close();
  };
  for (const [name, label, action, danger] of items) {
    menu.append(h('button', {
      type: 'button', role: 'menuitem', class: danger && 'danger-text',
      on: { click: () => { close(); anchor.focus(); action(); } },
    }, icon(name), label));
  }
  menu.addEventListener('keydown', (event) => {
    const entries = [...menu.children];
    const at = entries.indexOf(document.activeElement);
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) entries[(at + step + entries.length) % entries.length].focus();
    if (event.key === 'Escape' || event.key === 'Tab') {
      close();
      anchor.focus();
    }
    if (step || event.key === 'Escape') {
      event.preventDefault();
      event.stopPropagation();
    }
  });
  const place = anchor.getBoundingClientRect();
  document.body.append(menu);
  const top = place.bottom + 4 + menu.offsetHeight > innerHeight ? place.top - menu.offsetHeight - 4 : place.bottom + 4;
  menu.style.top = `${Math.max(8, top)}px`;
  menu.style.left = `${Math.max(8, Math.min(place.right - menu.offsetWidth, innerWidth - menu.offsetWidth - 8))}px`;
  anchor.setAttribute('aria-expanded', 'true');
  menu.firstElementChild.focus();
  document.addEventListener('pointerdown', outside, true);
}

/** The placeholder of an empty view. */
export const nothing = (title, text, ...more) =>
  h('div', { class: 'nothing' }, h('p', { class: 'nothing-title' }, title), text && h('p', {}, text), more);

export const tag = (text, kind = '') => h('span', { class: ['tag', kind] }, text);

/** A table whose rows become cards on a phone. `names`: texts or heads of columns, "" where actions are. */
export const table = (names, rows) =>
  h('table', { class: 'cards' },
    h('thead', {}, h('tr', {}, names.map((name) => (name instanceof Node ? name : name ? h('th', { scope: 'col' }, name) : h('td', {}))))),
    h('tbody', {}, rows));
