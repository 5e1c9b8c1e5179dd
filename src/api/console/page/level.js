// One level of the key tree. A level may have millions of entries, so only some ranges are loaded.

import { fromBase64, toBase64 } from './api.js';
import { query } from './live.js';

const END = '\u0100'; // sorts after every key
const PAGE = 200; // later pages grow with the level, so that a long level needs few requests
const MAX_PAGE = 1000;
const MAX_GROWTH = 5000; // entries that a level may gain without a request of the user

const gap = (name, end) => ({ isGap: true, name, end });
const endOfEntry = (entry) => (entry.isGap ? entry.end : entry.name + (entry.isPrefix ? END : '\0'));

export class Level {
  /** Sorted by name: keys, prefixes, and gaps for the ranges that are not loaded. */
  entries;
  /** The number of keys below the prefix; null before the first page. */
  keys = null;

  #stale = new Set(); // names at which an entry may have appeared, vanished or changed its count
  #isAllStale = false;
  #maxEntries = 0;

  constructor(prefix) {
    this.prefix = prefix;
    this.entries = [gap(prefix, END)];
  }

  /** The name by which the server groups a key on this level. */
  groupOf(key) {
    const slash = key.indexOf('/', this.prefix.length);
    return slash < 0 ? key : key.slice(0, slash + 1);
  }

  /** The entry or gap in which a key would be, if there is one. */
  find(key) {
    let [low, high] = [0, this.entries.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.entries[middle].name <= key) low = middle + 1;
      else high = middle;
    }
    const entry = this.entries[low - 1];
    return entry && key < endOfEntry(entry) ? entry : null;
  }

  /** Notes that a key was created or deleted. Null stands for any keys. */
  invalidate(key) {
    if (key === null || this.#stale.size >= MAX_PAGE) this.#isAllStale = true;
    else this.#stale.add(this.groupOf(key));
  }

  /** Loads a page that begins at `from`, within a gap. */
  async loadMore(from, signal) {
    await this.#load(from, this.find(from).end, Math.min(MAX_PAGE, Math.max(PAGE, this.entries.length - 1)), signal);
    this.#maxEntries = this.entries.length + MAX_GROWTH;
  }

  /** Reloads what has changed in the loaded ranges. */
  async refresh(signal) {
    const [stale, isAll] = [[...this.#stale].sort(), this.#isAllStale];
    this.#stale.clear();
    this.#isAllStale = false;
    try {
      let isCounted = false;
      for (const [begin, end] of this.#loadedRanges()) {
        const nextFrom = (position) => (isAll ? position : stale.find((name) => name >= position));
        for (let from = nextFrom(begin); from < end;) {
          const to = await this.#load(from, end, isAll ? MAX_PAGE : PAGE, signal);
          isCounted = true;
          this.#cut();
          const last = this.entries.at(-1);
          if (last?.isGap && last.end === END && last.name <= to) return;
          from = nextFrom(to);
        }
      }
      if (!isCounted && (isAll || stale.length > 0)) await this.#load(this.prefix, this.prefix, 1, signal);
    } catch (error) {
      this.#isAllStale = true;
      throw error;
    }
  }

  /** Turns the end of the level into a gap if other clients' keys have grown the level too far. */
  #cut() {
    if (this.entries.length <= this.#maxEntries + 1) return;
    this.entries = [...this.entries.slice(0, this.#maxEntries), gap(this.groupOf(this.entries[this.#maxEntries].name), END)];
  }

  #loadedRanges() {
    const bounds = [this.prefix, ...this.entries.filter(({ isGap }) => isGap).flatMap(({ name, end }) => [name, end]), END];
    return bounds.flatMap((begin, i) => (i % 2 === 0 && begin < bounds[i + 1] ? [[begin, bounds[i + 1]]] : []));
  }

  /** Replaces the entries from `from` on with one page, but not beyond `end`. Returns where the page ends. */
  async #load(from, end, limit, signal) {
    const answer = await query('console/level', { prefix: toBase64(this.prefix), from: toBase64(from), limit: String(limit) }, signal);
    this.keys = Number(answer.keys ?? 0);
    const next = answer.next ? fromBase64(answer.next) : END;
    const to = next < end ? next : end;
    const page = (answer.entries ?? [])
      .map((entry) => ({ name: fromBase64(entry.name), isPrefix: entry.is_prefix ?? false, keys: Number(entry.keys ?? 0) }))
      .filter(({ name }) => name < to);
    if (from >= to) return to;
    const before = this.entries.filter(({ name }) => name < from).map((entry) => (entry.isGap && entry.end > from ? gap(entry.name, from) : entry));
    const after = this.entries.filter((entry) => (entry.isGap ? entry.end > to : entry.name >= to))
      .map((entry) => (entry.name < to ? gap(to, entry.end) : entry));
    this.entries = [...before, ...page, ...after];
    return to;
  }
}
