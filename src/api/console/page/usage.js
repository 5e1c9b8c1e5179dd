// Measures and lists the space that keys use.

import { call, fromBase64, toBase64 } from './api.js';
import { h, keyName } from './dom.js';
import { size } from './format.js';
import { isSerializable } from './live.js';
import { counted, t } from './text.js';

const RECOUNT_MS = 1000;
const IDLE_SHARE = 20; // the pause between counts, as a multiple of a count's duration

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
    const request = { serializable: isSerializable(), prefix: toBase64(prefix), depth: 1, from: piece.next, from_revision: piece.next_revision };
    piece = await call('console/usage', request, { signal });
    add(all, piece);
    for (const part of piece.prefixes ?? []) {
      below.set(part.name, add(below.get(part.name) ?? { name: fromBase64(part.name), isPrefix: !part.is_key, ...zero }, part));
    }
  } while (piece.next);
  return { ...all, children: [...below.values()].sort(byBytes) };
}

/** Runs `count(signal)` at once, and again after `soon()`, but never so often that it burdens the member. */
export class Recount {
  constructor(count) {
    this.count = count;
    this.stop = new AbortController();
    this.lastDuration = 0;
    this.run();
  }

  async run() {
    const began = performance.now();
    this.isDue = false;
    this.isBusy = true;
    // After an error, the old result stays, and the page shows that the member is unreachable.
    await this.count(this.stop.signal).catch(() => (this.isDue = true));
    if (this.stop.signal.aborted) return;
    // A single slow count may only have waited for an election or the network, and must not freeze the view.
    const duration = performance.now() - began;
    const cost = Math.min(duration, this.lastDuration);
    this.lastDuration = duration;
    this.timer = setTimeout(() => {
      this.isBusy = false;
      if (this.isDue) this.run();
    }, Math.max(RECOUNT_MS, Math.min(IDLE_SHARE * cost, 600000)));
  }

  soon() {
    this.isDue = true;
    if (!this.isBusy) this.run();
  }

  end() {
    this.stop.abort();
    clearTimeout(this.timer);
  }
}

/** Items of a list of the class "biggest". `open(name, isPrefix)` is called for the selected item. */
export const usageItems = (children, total, open) => children.map((child) => h('li', {},
  h('button', { type: 'button', on: { click: () => open(child.name, child.isPrefix) }, vars: { share: allBytes(child) / allBytes(total) } },
    keyName(child.name), h('span', { class: 'count' }, [
      size(child.bytes),
      child.historyBytes > 0 && t('{size} of history', { size: size(child.historyBytes) }),
      child.isPrefix && counted(child.keys, '{n} key', '{n} keys'),
    ].filter(Boolean).join(' · ')))));
