// Undoes the changes below a prefix, as `kvorumctl rollback` does.

import { call, fromBase64, OUT_OF_RANGE, rangeOf } from './api.js';
import { openPreviewDialog } from './dialog.js';
import { h, redraw } from './dom.js';
import { keyCommand, number, shellWord } from './format.js';
import { explain, toast } from './messages.js';
import { bytesOf, holder, readAll, ttlsOf } from './prefix_reader.js';
import { counted, t } from './text.js';
import { parsePoint } from './times.js';
import { bound, field, nameBlock, textInput } from './widgets.js';

const UNIT_BYTES = 2048;
const TXN_KEYS = 64;
const TXN_BYTES = 1 << 20;
const TYPING_MS = 300;

/** In the database, where large records are rounded up, and small ones share pages. */
function storedBytesOf(pair) {
  const size = bytesOf(pair) * 3 / 4;
  return size > UNIT_BYTES ? Math.ceil(size / UNIT_BYTES) * UNIT_BYTES : 2 * UNIT_BYTES / Math.floor(2 * UNIT_BYTES / size);
}

/** Whether the change could take a lock from its holder, or revive one that was released. As in client/history.cc. */
function mayDisturbLock(now, then) {
  if (now) return Boolean(now.lease) && (!then || (Boolean(then.lease) && then.lease !== now.lease));
  return Boolean(then.lease) && atob(then.key).endsWith(`/${BigInt(then.lease).toString(16)}`);
}

async function revisionAt(seconds, signal) {
  const { revision, header } = await call('history/at', { unix_seconds: String(seconds) }, { signal });
  return Math.min(revision, header.revision); // after the last change, the answer is the largest number
}

/** Plans the rollback of a prefix to a revision or time. Keys that may be locks are left out. */
async function planUndo(prefix, target, signal) {
  const point = parsePoint(target);
  const revision = point.revision ?? await revisionAt(point.seconds, signal);
  const asOf = (await call('kv/range', { ...rangeOf(prefix), count_only: true }, { signal })).header.revision;
  const [then, now] = await Promise.all([readAll(prefix, revision, signal), readAll(prefix, asOf, signal)]);
  const differing = [...then.values()].filter(({ key, value, lease }) => !now.has(key) || now.get(key).value !== value || now.get(key).lease !== lease);
  const ttls = await ttlsOf(differing, signal);
  const plan = { revision, asOf, steps: [], deleted: [], restored: [], changed: [], expired: [], locks: [] };
  const add = (kind, pair, operation) => {
    plan[kind].push(fromBase64(pair.key));
    const guard = { key: pair.key, target: 'MOD', result: 'EQUAL', mod_revision: now.get(pair.key)?.mod_revision ?? '0' };
    if (operation) plan.steps.push({ pair, operation, guard });
  };
  for (const pair of differing) {
    const { key, value, lease } = pair;
    if (lease && !(ttls.get(lease) > 0)) add('expired', pair);
    else if (mayDisturbLock(now.get(key), pair)) add('locks', pair);
    else add(now.has(key) ? 'changed' : 'restored', pair, { request_put: { key, value, lease } });
  }
  for (const pair of [...now.values()].filter(({ key }) => !then.has(key))) {
    const { key } = pair;
    if (mayDisturbLock(pair, null)) add('locks', pair);
    else add('deleted', { key }, { request_delete_range: { key } });
  }
  return plan;
}

/** Removes finished steps from the plan, so that a second attempt continues, and counts them in `result`. */
async function carryOut(prefix, { revision, steps }, result, task) {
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
    task.progress = t('Keys rolled back so far: {done} of {all}.', { done: number(result.changed), all: number(result.changed + result.conflicts + steps.length) });
    redraw();
  }
  await hold(revision, 'DONE');
}

function effectsOf({ deleted, restored, changed, expired, locks }) {
  const effect = (keys, text, isDeletion = false) => keys.length > 0 && { keys, text, isDeletion };
  return [
    effect(deleted, counted(deleted.length, '{n} key will be deleted:', '{n} keys will be deleted:'), true),
    effect(restored, counted(restored.length, '{n} key will be restored:', '{n} keys will be restored:')),
    effect(changed, counted(changed.length, '{n} key will get its earlier value:', '{n} keys will get their earlier values:')),
    deleted.length + restored.length + changed.length === 0 && { text: t('Nothing would change.') },
    effect(expired, counted(expired.length, '{n} key is left out, because its lease has ended.', '{n} keys are left out, because their leases have ended.')),
    effect(locks, counted(locks.length, '{n} key is left out, because it has a lease and may be a lock.', '{n} keys are left out, because they have leases and may be locks.')),
  ];
}

/** Shows what going back to a revision or time would change, and does exactly that. */
export function undoPrefix(prefix, revision) {
  const values = { target: String(revision || '') };
  let result = null;
  const load = async (signal) => {
    result = { changed: 0, conflicts: 0 };
    try {
      return await planUndo(prefix, values.target, signal);
    } catch (error) {
      if (error.code !== OUT_OF_RANGE || !/compacted/.test(error.message)) throw error;
      throw new Error(`${explain(error)} ${t('If the cluster has an archive, the command below can use it.')}`, { cause: error });
    }
  };
  openPreviewDialog(t('Undo changes'), load, (plan, preview) => ({
    content: [
      nameBlock(prefix),
      field(t('Go back to a revision or time'), textInput(values, 'target', bound(values, 'target', { input: () => preview.reset(TYPING_MS) }))),
      plan && h('p', { class: 'undo-summary', role: 'status' }, h('strong', {}, t('Back to revision {n}: {deleted} deleted, {restored} restored, {changed} changed', {
        n: number(plan.revision), deleted: number(plan.deleted.length), restored: number(plan.restored.length), changed: number(plan.changed.length),
      }))),
    ],
    effects: plan && effectsOf(plan),
    command: keyCommand(`rollback --to ${plan ? `${plan.revision} --as-of ${plan.asOf}` : shellWord(values.target.trim() || 'REVISION')}`, prefix),
    label: t('Undo'),
    danger: true,
    submit: async (task) => {
      const counts = result;
      await carryOut(prefix, plan, counts, task);
      toast(counted(counts.changed, '{n} key was rolled back.', '{n} keys were rolled back.'));
      if (counts.conflicts > 0) {
        toast(counted(counts.conflicts, '{n} key was changed in the meantime and left alone.', '{n} keys were changed in the meantime and left alone.'), { bad: true });
      }
    },
  }), { wide: true });
}
