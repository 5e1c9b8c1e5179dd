// Building blocks of the views.

import { fromText, toText } from './api.js';
import { h } from './dom.js';
import { ago, clock, number } from './format.js';
import { t } from './text.js';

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
  h('svg', { viewBox: '0 0 16 16', class: `icon icon-${name}`, 'aria-hidden': 'true' }, h('path', { d: ICONS[name] }));

export const button = (label, onClick, { name = null, kind = '', ...rest } = {}) =>
  h('button', { type: 'button', class: ['button', kind], on: { click: onClick }, ...rest }, name && icon(name), h('span', {}, label));

/** A button that shows an icon alone. */
export const iconButton = (name, label, onClick, options = {}) =>
  h('button', { type: 'button', class: 'icon-button', title: label, 'aria-label': label, on: { click: onClick }, ...options },
    icon(name));

const hex = (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
const escaped = (character) => (character < '\x80' ? hex(character) : `\\u{${character.codePointAt(0).toString(16)}}`);

/** Formats a binary string, escaping invisible and bidirectional control characters: "\x00", "\u{202e}". */
function visible(binary) {
  if (/^[\x20-\x7e]*$/.test(binary)) return binary; // the common case; the patterns below are slow to compile
  const text = toText(binary);
  return text === null ? binary.replace(/[^\x20-\x7e]/g, hex) : text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cn}]/gu, escaped);
}

/**
 * The same for a key, so that different keys look different. Also escapes a backslash that would begin an escape, a space at
 * either end, and unusual spaces.
 */
export const visibleName = (binary) => visible(binary.replace(/\\(?=x[0-9a-fA-F]{2}|u\{)|^ | $/g, hex))
  .replace(/[\xa0\u1680\u2000-\u200a\u202f\u205f\u3000]/g, escaped);

/** The inverse of `visibleName`, for a field. */
export const parseName = (text) => fromText(text).replace(/\\x([0-9a-fA-F]{2})|\\u\{(10[0-9a-fA-F]{4}|[0-9a-fA-F]{1,5})\}/g,
  (all, byte, point) => (byte ? String.fromCharCode(parseInt(byte, 16)) : fromText(String.fromCodePoint(parseInt(point, 16)))));

/** A key's name, isolated from the direction of the surrounding text. */
export const keyName = (binary, options = {}) => h('bdi', { class: 'key-name', ...options }, visibleName(binary));

/** The key or prefix that a dialog is about. An empty prefix stands for all keys. */
export const nameBlock = (name) => h('p', {}, name === '' ? t('All keys') : keyName(name, { class: 'key-name block' }));

/** A relative time. The exact time is formatted only on hover, because the first formatting is slow. */
export const timeAgo = (unixSeconds) => h('time', {
  datetime: new Date(unixSeconds * 1000).toISOString(),
  on: { pointerenter: ({ currentTarget }) => (currentTarget.title = clock(unixSeconds)) },
}, ago(unixSeconds));

export const visibleText = (text) => visible(fromText(text));

/** For the name of a user or role. */
export const visibleUser = (text) => visibleName(fromText(text));

/** A key's name, with the search text highlighted regardless of case. */
export function foundName(binary, text) {
  const name = visibleName(binary);
  const at = name.toLowerCase().indexOf(text.toLowerCase());
  if (at < 0) return keyName(binary);
  const end = at + text.length;
  return h('bdi', { class: 'key-name' }, name.slice(0, at), h('mark', {}, name.slice(at, end)), name.slice(end));
}

/** The class that highlights an element for a moment, each time that `count` grows by one. */
export const flash = (count) => count > 0 && (count % 2 === 1 ? 'changed' : 'changed-again');

/** What happened to a key, in a word. */
export const verb = ({ deleted, created }) =>
  h('span', { class: ['verb', deleted ? 'bad' : created && 'good'] }, deleted ? t('deleted') : created ? t('created') : t('changed'));

/** The options that tie a control to `values[name]`. */
export function bound(values, name, listeners = {}) {
  const store = (event) => {
    if (values[name] === event.target.value) return;
    values[name] = event.target.value;
    listeners.input?.(event);
  };
  return { name, value: values[name], on: { ...listeners, input: store, change: store } };
}

/** The options of a field for names and values, which the browser must not correct. */
export const VERBATIM = { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off' };

export const textInput = (values, name, options = {}) => h('input', { ...VERBATIM, required: true, ...bound(values, name), ...options });

/** `choices` maps values to labels. */
export const select = (values, name, choices, options = {}) =>
  h('select', { ...bound(values, name), ...options }, Object.entries(choices).map(([value, label]) => h('option', { value }, label)));

export const checkbox = (label, checked, onChange, options = {}) => h('label', { class: 'choice', ...options },
  h('input', { type: 'checkbox', checked, on: { change: ({ target }) => onChange(target.checked) } }), label);

export const field = (label, input, hint = null) =>
  h('label', { class: 'field' }, h('span', { class: 'label' }, label), input, hint && h('span', { class: 'hint' }, hint));

/** The placeholder of an empty view. */
export const nothing = (title, text, ...more) =>
  h('div', { class: 'nothing' }, h('p', { class: 'nothing-title' }, title), text && h('p', {}, text), more);

export const tag = (text, kind = '') => h('span', { class: ['tag', kind] }, text);

export const warning = (...content) => h('div', { class: 'notice warning' }, icon('warning'), h('div', {}, content));

/** A bar that is filled to `share`, from 0 to 1. */
export const meter = (share, kind = '') => h('span', { class: ['meter', kind], vars: { share: Math.min(1, share) } });

/** `items`: [name, value], with gaps. */
export const definitions = (kind, items) =>
  h('dl', { class: kind }, items.map((item) => item && h('div', {}, h('dt', {}, item[0]), h('dd', {}, item[1]))));

/** A table whose rows become cards on a phone. `names`: texts or heads of columns, "" where actions are. */
export const table = (names, rows) =>
  h('table', { class: 'cards' },
    h('thead', {}, h('tr', {}, names.map((name) => (name.tag ? name : name ? h('th', { scope: 'col' }, name) : h('td', {}))))),
    h('tbody', {}, rows));

const FIRST_ITEMS = 100;
const MORE_ITEMS = 1000;

/** The items of a list that may be long, and a button for more. `paging` is an object that remembers how many are shown. */
export function paged(items, paging, render) {
  const shown = paging.shown ?? FIRST_ITEMS;
  return [items.slice(0, shown).map(render), items.length > shown && h('li', { class: 'soft' },
    t('{shown} of {all}', { shown: number(shown), all: number(items.length) }), ' ',
    button(t('Show more'), () => (paging.shown = shown + MORE_ITEMS), { kind: 'quiet' }))];
}
