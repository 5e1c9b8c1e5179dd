// Shows a value, and the difference between two values.

import { toText } from './api.js';
import { h } from './dom.js';
import { size } from './format.js';
import { counted, t } from './text.js';
import { beginning, describe, differences, hexDump, highlight, isLong } from './values.js';
import { button, visibleText } from './widgets.js';

const CONTEXT = 3; // lines around a change that are shown with the change
const MAX_LINES = 2000;

/** The most readable pair of texts that shows a difference: formatting and decoding can hide one. */
function comparable(before, after) {
  const [a, b] = [before, after].map(describe);
  const isDecoded = a.kind === b.kind && ['JSON', 'Kubernetes'].includes(a.kind);
  if (isDecoded && a.shown !== b.shown) return { texts: [a.shown, b.shown] };
  if (a.text === null || b.text === null) return { texts: [before, after].map(hexDump) };
  const [left, right] = [before, after].map((value) => toText(value).replace(/\s+/g, ''));
  return { texts: [a.text, b.text], note: left === right && t('The values differ only in white space.') };
}

export function differenceView(before, after) {
  if (before === after) return h('p', { class: 'soft' }, t('The two values are the same.'));
  const { texts, note } = comparable(before, after);
  const lines = differences(...texts);
  const isNear = lines.map(() => false);
  lines.forEach(([sign], i) => {
    if (sign !== ' ') isNear.fill(true, Math.max(0, i - CONTEXT), i + CONTEXT + 1);
  });
  const shown = [...lines.keys()].filter((i) => isNear[i] || i === 0 || isNear[i - 1]);
  const render = (i) => {
    const [sign, line] = lines[i];
    if (!isNear[i]) return h('div', { class: 'gap' }, '⋯');
    return h('div', { class: { '+': 'added', '-': 'removed', ' ': 'same' }[sign] }, h('span', { class: 'sign' }, sign), visibleText(line));
  };
  return [
    note && h('p', { class: 'soft' }, note),
    h('pre', { class: 'value difference', tabindex: 0 }, shown.slice(0, MAX_LINES).map(render),
      shown.length > MAX_LINES && h('div', { class: 'gap' }, counted(shown.length - MAX_LINES, 'and {n} more line', 'and {n} more lines'))),
  ];
}

/** `value` is a result of `describe`. A long value is cut unless `isAll`, and `showAll` is the action of the button below. */
export function valueView(value, isAll, showAll) {
  const shown = value.kind === 'empty' ? t('(empty)') : value.shown;
  const paint = (text) => highlight(text, value.kind).map(([piece, kind]) =>
    h('span', { class: kind }, piece.split(/(\n|\t)/).map((part) => (part === '\n' || part === '\t' ? part : visibleText(part))).join('')));
  return [
    h('pre', { class: ['value', value.kind === 'empty' && 'soft'], tabindex: 0, 'aria-label': t('Value') },
      isAll && isLong(shown) ? shown : paint(beginning(shown))),
    !isAll && isLong(shown) && button(t('Show all {size}', { size: size(shown.length) }), showAll),
  ];
}
