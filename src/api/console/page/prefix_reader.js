// Reads all keys below a prefix at one revision, for an export or an undo.

import { call, fromBase64, mapLimited, OUT_OF_RANGE, rangeOf, toBase64, UNIMPLEMENTED } from './api.js';
import { t } from './text.js';

const PAGE_BYTES = 2 << 20;
const MAX_BYTES = 200 << 20; // of one state of a prefix, in a browser's memory
const BYTES_PER_KEY = 200;
const HOLD_MS = 5000;

export const bytesOf = (pair) => BYTES_PER_KEY + pair.key.length + (pair.value?.length ?? 0);

export function checkSize(bytes) {
  if (bytes > MAX_BYTES) throw new Error(t('These keys are too large for a browser. Use the command.'));
}

/**
 * Returns a function that protects a revision from automatic compaction while called every few seconds. That function
 * returns the hold's terms, if any.
 */
export function holder(prefix) {
  let next = 0;
  return async (revision, rollback) => {
    if (Date.now() < next && !rollback) return {};
    next = Date.now() + HOLD_MS;
    // If the revision is compacted, the next read reports that, and a plan that was read earlier stays valid.
    return call('history/hold', { ...rangeOf(prefix), revision: String(revision), rollback }).catch((error) => {
      if (rollback === 'BEGUN' && ![OUT_OF_RANGE, UNIMPLEMENTED].includes(error.code)) throw error;
      return {};
    });
  };
}

/** The pairs below a prefix at one revision (0: now), as the gateway has them, by their keys. */
export async function readAll(prefix, revision, signal) {
  const pairs = new Map();
  const request = { ...rangeOf(prefix), revision: String(revision), limit: '4' };
  const hold = holder(prefix);
  for (let bytes = 0; ;) {
    const { kvs = [], more, header } = await call('kv/range', request, { signal });
    for (const pair of kvs) pairs.set(pair.key, pair);
    if (!more) return pairs;
    const pageBytes = kvs.reduce((sum, pair) => sum + bytesOf(pair), 0);
    checkSize(bytes += pageBytes);
    Object.assign(request, {
      key: toBase64(`${fromBase64(kvs.at(-1).key)}\0`),
      revision: request.revision === '0' ? header.revision : request.revision,
      limit: String(Math.ceil(Math.min(1000, kvs.length * Math.min(4, PAGE_BYTES / pageBytes)))),
    });
    await hold(request.revision);
  }
}

/** The seconds that the leases of these pairs were granted for; 0 for those that have ended. */
export async function ttlsOf(pairs, signal) {
  const ids = [...new Set(pairs.map(({ lease }) => lease).filter(Boolean))];
  return new Map(await mapLimited(ids, async (ID) => [ID, Number((await call('lease/timetolive', { ID }, { signal })).grantedTTL ?? 0)]));
}
