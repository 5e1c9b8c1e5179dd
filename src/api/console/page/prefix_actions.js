// Exporting a prefix and undoing its changes, as `kvorumctl export` and `rollback` do it.

import { call, fromBase64, rangeOf, toBase64, toText } from './api.js';
import { commandLine, download, explain, field, fill, h, keyName, openDialog, toast, submitButton } from './dom.js';
import { keyCommand, number } from './format.js';
import { counted, t } from './text.js';

const PAGE_BYTES = 2 << 20;
const MAX_BYTES = 200 << 20; // of one state of a prefix, in a browser's memory
const BYTES_PER_KEY = 200;
const UNIT_BYTES = 2048;
const TXN_KEYS = 64;
const TXN_BYTES = 1 << 20;
const EXAMPLES = 8;
const TYPING_MS = 300;
const HOLD_MS = 5000;
const OUT_OF_RANGE = 11;
const UNIMPLEMENTED = 12;

const bytesOf = (pair) => BYTES_PER_KEY + pair.key.length + (pair.value?.length ?? 0);

/** In the database, where large records are rounded up, and small ones share pages. */
function storedBytesOf(pair) {
  const size = bytesOf(pair) * 3 / 4;
  return size > UNIT_BYTES ? Math.ceil(size / UNIT_BYTES) * UNIT_BYTES : 2 * UNIT_BYTES / Math.floor(2 * UNIT_BYTES / size);
}

/**
 * Returns a function that protects a revision from automatic compaction while called every few seconds. That function
 * returns the hold's terms, if any.
 */
function holder(prefix) {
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
async function readAll(prefix, revision = 0) {
  const pairs = new Map();
  const request = { ...rangeOf(prefix), revision: String(revision), limit: '4' };
  const hold = holder(prefix);
  for (let bytes = 0; bytes < MAX_BYTES;) {
    const { kvs = [], more, header } = await call('kv/range', request);
    for (const pair of kvs) pairs.set(pair.key, pair);
    if (!more) return pairs;
    const pageBytes = kvs.reduce((sum, pair) => sum + bytesOf(pair), 0);
    bytes += pageBytes;
    Object.assign(request, {
      key: toBase64(`${fromBase64(kvs.at(-1).key)}\0`),
      revision: request.revision === '0' ? header.revision : request.revision,
      limit: String(Math.ceil(Math.min(1000, kvs.length * Math.min(4, PAGE_BYTES / pageBytes)))),
    });
    await hold(request.revision);
  }
  throw new Error(t('These keys are too large for a browser. Use the command.'));
}

/** The seconds that the leases of these pairs were granted for; 0 for those that have ended. */
async function ttlsOf(pairs) {
  const ttls = new Map();
  for (const { lease } of pairs) {
    if (lease && !ttls.has(lease)) ttls.set(lease, Number((await call('lease/timetolive', { ID: lease })).grantedTTL ?? 0));
  }
  return ttls;
}

export function exportPrefix(prefix) {
  const named = (name, encoded = '') => {
    const text = toText(fromBase64(encoded));
    return text === null ? { [`${name}_base64`]: encoded } : { [name]: text };
  };
  openDialog(t('Export the keys'), [
    h('p', {}, keyName(prefix, { class: 'key-name block' })),
    h('p', { class: 'soft' }, t('A file with one line for each key, for kvorumctl import.')),
    commandLine(`${keyCommand('export', prefix)} > keys.jsonl`),
  ], {
    actions: [submitButton(t('Download'))],
    submit: async () => {
      const pairs = [...(await readAll(prefix)).values()];
      const ttls = await ttlsOf(pairs);
      const line = ({ key, value, lease }) => JSON.stringify({
        ...named('key', key), ...named('value', value), ...(lease && { lease: BigInt(lease).toString(16), ttl: ttls.get(lease) }),
      });
      download(pairs.map((pair) => `${line(pair)}\n`), 'keys.jsonl');
    },
  });
}

/** Whether the change could take a lock from its holder, or revive one that was released. As in client/history.cc. */
function mayDisturbLock(now, then) {
  if (now) return Boolean(now.lease) && (!then || (Boolean(then.lease) && then.lease !== now.lease));
  return Boolean(then.lease) && atob(then.key).endsWith(`/${BigInt(then.lease).toString(16)}`);
}

/** Plans the rollback of a prefix to a revision. Keys that may be locks are left out. */
async function planUndo(prefix, revision) {
  const [then, now] = await Promise.all([readAll(prefix, revision), readAll(prefix)]);
  const changed = [...then.values()].filter(({ key, value, lease }) => !now.has(key) || now.get(key).value !== value || now.get(key).lease !== lease);
  const ttls = await ttlsOf(changed);
  const alive = changed.filter(({ lease }) => !lease || ttls.get(lease) > 0);
  const back = alive.filter((pair) => !mayDisturbLock(now.get(pair.key), pair));
  const added = [...now.values()].filter(({ key }) => !then.has(key));
  const removed = added.filter((pair) => !mayDisturbLock(pair, null));
  const step = (pair, operation) => ({
    pair, operation, guard: { key: pair.key, target: 'MOD', result: 'EQUAL', mod_revision: now.get(pair.key)?.mod_revision ?? '0' },
  });
  return {
    revision,
    leftOut: changed.length - alive.length,
    locks: alive.length - back.length + added.length - removed.length,
    steps: [
      ...back.map((pair) => step(pair, { request_put: { key: pair.key, value: pair.value, lease: pair.lease } })),
      ...removed.map(({ key }) => step({ key }, { request_delete_range: { key } })),
    ],
  };
}

/** Removes finished steps from the list, and counts conflicts with other writers in `result`. */
async function carryOut(prefix, { revision, steps }, result) {
  const hold = holder(prefix);
  const room = Number((await hold(revision, 'BEGUN')).room_bytes ?? Infinity);
  // If an undo filled the database, the history needed for the remaining steps would soon be compacted.
  if (steps.reduce((sum, { pair }) => sum + storedBytesOf(pair), 0) > Math.max(room, TXN_BYTES)) {
    throw new Error(t('The database has no room for these keys. Raise the setting quota-backend-bytes.'));
  }
  const attempt = async (some) =>
    (await call('kv/txn', { compare: some.map(({ guard }) => guard), success: some.map(({ operation }) => operation) })).succeeded;
  for (let most = TXN_KEYS; steps.length > 0;) {
    let bytes = 0;
    const some = steps.slice(0, most).filter(({ pair }, i) => (bytes += bytesOf(pair)) < TXN_BYTES || i === 0);
    await hold(revision);
    const isDone = await attempt(some);
    most = isDone ? Math.min(2 * most, TXN_KEYS) : 1;
    if (isDone || some.length === 1) result[isDone ? 'changed' : 'conflicts'] += steps.splice(0, some.length).length;
  }
  await hold(revision, 'DONE');
}

function describePlan({ steps, leftOut, locks }) {
  return [
    h('p', {}, steps.length === 0 ? t('Nothing would change.') : counted(steps.length, '{n} key will be changed:', '{n} keys will be changed:')),
    h('ul', { class: 'examples' }, steps.slice(0, EXAMPLES).map(({ pair, operation }) => h('li', {},
      h('span', { class: ['verb', operation.request_put ? 'good' : 'bad'] }, operation.request_put ? t('restore') : t('delete')),
      ' ', keyName(fromBase64(pair.key)))), steps.length > EXAMPLES && h('li', {}, '…')),
    leftOut > 0 && h('p', { class: 'soft' }, counted(leftOut, '{n} key is left out, because its lease has ended.', '{n} keys are left out, because their leases have ended.')),
    locks > 0 && h('p', { class: 'soft' }, counted(locks, '{n} key is left out, because it has a lease and may be a lock.', '{n} keys are left out, because they have leases and may be locks.')),
  ];
}

/** Shows what going back to a revision would change, and does exactly that. */
export function undoPrefix(prefix, revision) {
  const input = h('input', { inputmode: 'numeric', autocomplete: 'off', required: true, value: revision || '' });
  const preview = h('div', { class: 'undo-plan', role: 'status' });
  const wanted = () => (/^[\d, ]+$/.test(input.value) ? Number(input.value.replace(/\D/g, '')) : 0);
  let plan = null;
  const look = async () => {
    const asked = wanted();
    if (!asked) return;
    fill(preview, h('p', { class: 'soft' }, t('Comparing…')));
    const found = await planUndo(prefix, asked).catch((error) => error);
    if (asked !== wanted()) return;
    plan = found instanceof Error ? null : found;
    fill(preview, plan ? describePlan(plan) : h('p', { class: 'problem' }, explain(found)));
  };
  let typing = 0;
  input.addEventListener('input', () => {
    plan = null;
    fill(preview);
    clearTimeout(typing);
    typing = setTimeout(look, TYPING_MS);
  });
  const result = { changed: 0, conflicts: 0 };
  openDialog(t('Undo changes'), [
    h('p', {}, keyName(prefix, { class: 'key-name block' })),
    field(t('Go back to revision'), input), preview,
    commandLine(() => keyCommand(`rollback --to ${wanted() || 'REVISION'}`, prefix), undefined, [input]),
  ], {
    actions: [submitButton(t('Undo'), { danger: true })],
    submit: async () => {
      if (!plan) return false;
      await carryOut(prefix, plan, result).catch((error) => {
        throw new Error(`${explain(error)} ${t('Keys rolled back before that: {n}.', { n: number(result.changed) })}`);
      });
      toast(counted(result.changed, '{n} key was rolled back.', '{n} keys were rolled back.'));
      if (result.conflicts > 0) {
        toast(counted(result.conflicts, '{n} key was changed in the meantime and left alone.', '{n} keys were changed in the meantime and left alone.'), { bad: true });
      }
      return true;
    },
  });
  look();
}
