// Measures and lists the space that keys use.

import { call, fromBase64, toBase64 } from './api.js';
import { h, keyName } from './dom.js';
import { size } from './format.js';
import { isSerializable } from './live.js';
import { counted } from './text.js';

const RECOUNT_MS = 1000;
const IDLE_SHARE = 20; // the pause between counts, as a multiple of a count's duration

export const byBytes = (a, b) => b.bytes - a.bytes;

/** The keys and bytes below a prefix, and of the largest prefixes one level down. */
export async function measure(prefix, signal) {
  const all = { keys: 0, bytes: 0 };
  const below = new Map();
  const add = (sum, part) => Object.assign(sum, { keys: sum.keys + Number(part.keys ?? 0), bytes: sum.bytes + Number(part.bytes ?? 0) });
  let from = '';
  do {
    const piece = await call('console/usage', { serializable: isSerializable(), prefix: toBase64(prefix), from }, { signal });
    add(all, piece);
    for (const part of piece.prefixes ?? []) {
      below.set(part.name, add(below.get(part.name) ?? { name: fromBase64(part.name), keys: 0, bytes: 0 }, part));
    }
    from = piece.next;
  } while (from);
  return { ...all, prefixes: [...below.values()].sort(byBytes) };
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

/** Items of a list of the class "biggest". */
export const prefixItems = (prefixes, allBytes, open) => prefixes.map(({ name, keys, bytes }) => h('li', {},
  h('button', { type: 'button', on: { click: () => open(name) }, vars: { share: bytes / allBytes } },
    keyName(name), h('span', { class: 'count' }, `${size(bytes)} · ${counted(keys, '{n} key', '{n} keys')}`))));
