// The changes below a prefix, as in `kvorumctl changes`. The server lists them oldest first, so this class reads windows
// of revisions, from the newest backwards, as far as the user asks.

import { OUT_OF_RANGE, toBase64 } from './api.js';
import { decodeChange, query, state } from './live.js';

// One step backwards ends after this many changes or requests.
const STEP_CHANGES = 5000;
const STEP_REQUESTS = 30;
const READ_REQUESTS = 3; // for one window; a response has up to 1 MB
const FIRST_WINDOW = 256;
const MAX_WINDOW = 65536;

/** Adds a change to the line of its revision. */
function addChange(lines, change) {
  const { revision, key, user, unix_seconds: seconds } = change;
  if (lines.at(-1)?.revision !== revision) {
    lines.push({ revision, key, user, seconds: Number(seconds ?? 0), count: 0, bytes: 0, createdKeys: [], deletedKeys: [] });
  }
  const line = lines.at(-1);
  line.count += 1;
  line.bytes += Number(change.value_bytes ?? 0);
  if (change.created) line.createdKeys.push(key);
  if (change.deleted) line.deletedKeys.push(key);
}

export class ChangeLog {
  /** How many steps backwards the user has asked for. */
  steps = 1;

  constructor(prefix) {
    this.prefix = prefix;
  }

  /**
   * For a Source. Returns { lines, from, to, compacted, hasOlder }, where `lines` has one item for each revision in
   * [from, to], the newest first. `compacted` is the revision up to which the history is gone.
   */
  async load(signal, previous) {
    try {
      return await this.#extend(signal, previous?.epoch === state.epoch ? previous : null);
    } catch (error) {
      if (error.code !== OUT_OF_RANGE) throw error;
      return this.#extend(signal, null); // a compaction has come between two requests
    }
  }

  async #extend(signal, known) {
    const { epoch } = state;
    const probe = await query('history/log', { prefix: toBase64(this.prefix), to_revision: '1' }, signal);
    const [to, compacted] = [Number(probe.header.revision), Number(probe.compact_revision ?? 0)];
    let log = { lines: [], from: to + 1, steps: 0 };
    if (known && known.compacted === compacted && to >= known.to && to - known.to <= MAX_WINDOW) {
      const { lines } = to > known.to ? await this.#read(known.to + 1, to, signal) : { lines: [] };
      if (lines) log = this.#trimmed({ ...known, lines: [...lines, ...known.lines] });
    }
    const oldest = Math.max(compacted, 1) + 1;
    for (; log.steps < this.steps; log.steps += 1) await this.#stepBack(log, oldest, signal);
    return { ...log, to, compacted, epoch, hasOlder: log.from > oldest };
  }

  /** Drops the oldest lines, so that a page that stays open does not grow without bound. */
  #trimmed(log) {
    const limit = 2 * log.steps * STEP_CHANGES;
    return log.lines.length <= limit ? log : { ...log, lines: log.lines.slice(0, limit), from: log.lines[limit - 1].revision };
  }

  async #stepBack(log, oldest, signal) {
    const began = log.from;
    let [changes, requests] = [0, 0];
    for (let window = FIRST_WINDOW; log.from > oldest && changes < STEP_CHANGES && (requests < STEP_REQUESTS || log.from === began);) {
      const from = Math.max(oldest, log.from - window);
      const piece = await this.#read(from, log.from - 1, signal);
      requests += piece.requests;
      if (!piece.lines) {
        window = Math.max(1, Math.min(piece.reached - from, (log.from - from) >> 2));
        continue;
      }
      Object.assign(log, { from, lines: [...log.lines, ...piece.lines] });
      const count = piece.lines.reduce((sum, line) => sum + line.count, 0);
      changes += count;
      if (count < STEP_CHANGES / 4) window = Math.min(2 * window, MAX_WINDOW);
    }
  }

  /**
   * Returns { lines, requests }, or { reached, requests } if the window has too many changes. A single revision is always read
   * to its end, so that the count of a large deletion is exact.
   */
  async #read(from, to, signal) {
    const lines = [];
    let requests = 0;
    for (let piece = { next_revision: String(from) }; piece.next_revision; requests += 1) {
      if (requests >= READ_REQUESTS && from < to) return { reached: Number(piece.next_revision), requests };
      const request = { prefix: toBase64(this.prefix), from_revision: piece.next_revision, from_position: piece.next_position, to_revision: String(to) };
      piece = await query('history/log', request, signal);
      for (const change of piece.changes ?? []) addChange(lines, decodeChange(change));
    }
    return { lines: lines.reverse(), requests };
  }
}
