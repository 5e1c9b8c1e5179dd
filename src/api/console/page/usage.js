// Measures and lists the space that keys use.

import { address } from './address.js';
import { fromBase64, toBase64 } from './api.js';
import { h } from './dom.js';
import { duration, size } from './format.js';
import { query } from './live.js';
import { counted, t } from './text.js';
import { keyName } from './widgets.js';

const NOTABLE_AGE_SECONDS = 45;

export const allBytes = ({ bytes, historyBytes }) => bytes + historyBytes;
export const byBytes = (a, b) => allBytes(b) - allBytes(a);

/** The keys, live bytes and history bytes below a prefix, and those of the largest prefixes and keys one level down. */
export async function measure(prefix, signal) {
  const zero = { keys: 0, bytes: 0, historyBytes: 0 };
  const all = { ...zero };
  const below = new Map();
  const add = (sum, part) => Object.assign(sum, {
    keys: sum.keys + Number(part.keys ?? 0),
    bytes: sum.bytes + Number(part.bytes ?? 0),
    historyBytes: sum.historyBytes + Number(part.history_bytes ?? 0),
  });
  let piece = {};
  do {
    const request = { prefix: toBase64(prefix), depth: 1, from: piece.next, from_revision: piece.next_revision };
    piece = await query('console/usage', request, signal);
    add(all, piece);
    for (const part of piece.prefixes ?? []) {
      below.set(part.name, add(below.get(part.name) ?? { name: fromBase64(part.name), isPrefix: !part.is_key, ...zero }, part));
    }
  } while (piece.next);
  return { ...all, children: [...below.values()].sort(byBytes) };
}

/** The heading of a costly source, whose data can be minutes old in a large database. */
export const measuredHeading = (title, source) => h('div', { class: 'section-head' }, h('h2', {}, title),
  source.value !== undefined && source.age > NOTABLE_AGE_SECONDS && h('span', { class: 'count' }, t('measured {time} ago', { time: duration(source.age) })));

/** The `count` largest children of a result of `measure`. */
export const usageList = (usage, count) => h('ul', { class: 'biggest' }, usage.children.slice(0, count).map((child) => h('li', { key: address(child.name, child.isPrefix) },
  h('a', { href: address(child.name, child.isPrefix), vars: { share: allBytes(child) / allBytes(usage) } },
    keyName(child.name), h('span', { class: 'count' }, [
      size(child.bytes),
      child.historyBytes > 0 && t('{size} of history', { size: size(child.historyBytes) }),
      child.isPrefix && counted(child.keys, '{n} key', '{n} keys'),
    ].filter(Boolean).join(' · '))))));
