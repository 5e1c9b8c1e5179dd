// Undoes a deletion, or all changes below a prefix, as `kvorumctl rollback` does.

import { call, fromBase64, OUT_OF_RANGE, rangeOf, toBase64 } from './api.js';
import { openDialog, openPreviewDialog } from './dialog.js';
import { h } from './dom.js';
import { ago, keyCommand, number, shellWord } from './format.js';
import { carryOut, isAtomic, stepOf } from './guarded_writes.js';
import { explain, toast } from './messages.js';
import { bytesOf, checkSize, readAll, ttlsOf } from './prefix_reader.js';
import { counted, t } from './text.js';
import { parsePoint } from './times.js';
import { bound, field, nameBlock, select, textInput, visibleName } from './widgets.js';

const TYPING_MS = 300;

const newPlan = (prefix, revision) => ({
  prefix, revision, steps: [], deleted: [], restored: [], changed: [], written: [], expired: [], locks: [], done: 0, skipped: [],
});

async function planDeletion({ prefix, first, last }, signal) {
  const plan = newPlan(prefix, first - 1);
  const request = { prefix: toBase64(prefix), first_revision: String(first), last_revision: String(last) };
  let bytes = 0;
  do {
    const piece = await call('history/planundo', request, { signal });
    const { restored = [], written_since: written = [], with_ended_lease: expired = [], locks = [] } = piece;
    checkSize(bytes += restored.reduce((sum, pair) => sum + bytesOf(pair), 0));
    plan.steps.push(...restored.map((pair) => stepOf(pair, '0')));
    for (const [kind, keys] of Object.entries({ restored: restored.map(({ key }) => key), written, expired, locks })) plan[kind].push(...keys.map(fromBase64));
    request.from_key = piece.next_key;
  } while (request.from_key);
  return plan;
}

/** Whether the change could take a lock from its holder, or revive one that was released. As in client/rollback.cc. */
function mayDisturbLock(now, then) {
  if (now) return Boolean(now.lease) && (!then || (Boolean(then.lease) && then.lease !== now.lease));
  return Boolean(then.lease) && atob(then.key).endsWith(`/${BigInt(then.lease).toString(16)}`);
}

async function revisionAt(seconds, signal) {
  const { revision, header } = await call('history/at', { unix_seconds: String(seconds) }, { signal });
  return Math.min(revision, header.revision); // after the last change, the answer is the largest number
}

/** Plans the rollback of a prefix to a revision or time. Keys that may be locks are left out. */
async function planRollback(prefix, target, signal) {
  const point = parsePoint(target);
  const revision = point.revision ?? await revisionAt(point.seconds, signal);
  const asOf = (await call('kv/range', { ...rangeOf(prefix), count_only: true }, { signal })).header.revision;
  const [then, now] = await Promise.all([readAll(prefix, revision, signal), readAll(prefix, asOf, signal)]);
  const differing = [...then.values()].filter(({ key, value, lease }) => !now.has(key) || now.get(key).value !== value || now.get(key).lease !== lease);
  const ttls = await ttlsOf(differing, signal);
  const plan = { ...newPlan(prefix, revision), asOf };
  const leaveOut = (kind, { key }) => plan[kind].push(fromBase64(key));
  const add = (kind, pair) => {
    plan[kind].push(fromBase64(pair.key));
    plan.steps.push(stepOf(pair, now.get(pair.key)?.mod_revision ?? '0', kind === 'deleted'));
  };
  for (const pair of differing) {
    if (pair.lease && !(ttls.get(pair.lease) > 0)) leaveOut('expired', pair);
    else if (mayDisturbLock(now.get(pair.key), pair)) leaveOut('locks', pair);
    else add(now.has(pair.key) ? 'changed' : 'restored', pair);
  }
  for (const pair of [...now.values()].filter(({ key }) => !then.has(key))) {
    if (mayDisturbLock(pair, null)) leaveOut('locks', pair);
    else add('deleted', { key: pair.key });
  }
  return plan;
}

/** Whether an API server has stored the value: as protobuf, encrypted, or as JSON with an ID. */
const isKubernetesObject = (value) => value.startsWith('k8s\0') || value.startsWith('k8s:enc:')
  || (value.startsWith('{"apiVersion":"') && value.includes('"uid":"'));

function effectsOf({ steps, deleted, restored, changed, written, expired, locks, fitsOneRequest }) {
  const effect = (keys, text, isDeletion = false) => keys.length > 0 && { keys, text, isDeletion };
  return [
    effect(deleted, counted(deleted.length, '{n} key will be deleted:', '{n} keys will be deleted:'), true),
    effect(restored, counted(restored.length, '{n} key will be restored:', '{n} keys will be restored:')),
    effect(changed, counted(changed.length, '{n} key will get its earlier value:', '{n} keys will get their earlier values:')),
    steps.length === 0 && { text: t('Nothing would change.') },
    !fitsOneRequest && { text: t('This is not atomic: the changes need several requests, and clients see them one after another.') },
    effect(written, counted(written.length, '{n} key is left out, because it was written since.', '{n} keys are left out, because they were written since.')),
    effect(expired, counted(expired.length, '{n} key is left out, because its lease has ended.', '{n} keys are left out, because their leases have ended.')),
    effect(locks, counted(locks.length, '{n} key is left out, because it has a lease and may be a lock.', '{n} keys are left out, because they have leases and may be locks.')),
  ];
}

const revisionsOf = ({ first, last }) => (first === last ? `${first}` : `${first}-${last}`);

const describeDeletion = (deletion) => [
  t('The deletion of {name}', { name: visibleName(deletion.prefix) || t('all keys') }),
  deletion.keys && counted(deletion.keys, '{n} key', '{n} keys'),
  deletion.seconds > 0 ? ago(deletion.seconds) : t('revision {n}', { n: revisionsOf(deletion) }),
].filter(Boolean).join(' · ');

function report({ done, skipped }) {
  toast(counted(done, '{n} key was rolled back.', '{n} keys were rolled back.'));
  const text = counted(skipped.length, '{n} key was changed in the meantime and left alone.', '{n} keys were changed in the meantime and left alone.');
  if (skipped.length > 0) openDialog(t('Skipped keys'), () => ({ effects: [{ text, keys: skipped }] }));
}

/**
 * Shows what an undo would change, and does exactly that. The user chooses among `deletions`, as { prefix, first, last, keys,
 * seconds }, of which the first is preselected, and the rollback of `prefix` to a revision or time.
 */
export function undo(prefix, { deletions = [], revision = 0 }) {
  const values = { choice: deletions.length > 0 ? '0' : 'all', target: String(revision || '') };
  const load = async (signal) => {
    try {
      const deletion = deletions[values.choice];
      const plan = await (deletion ? planDeletion(deletion, signal) : planRollback(prefix, values.target, signal));
      return { ...plan, fitsOneRequest: isAtomic(plan.steps), isKubernetes: plan.steps.some(({ pair }) => isKubernetesObject(fromBase64(pair.value))) };
    } catch (error) {
      if (error.code !== OUT_OF_RANGE || !/compacted/.test(error.message)) throw error;
      throw new Error(`${explain(error)} ${t('If the cluster has an archive, the command below can use it.')}`, { cause: error });
    }
  };
  openPreviewDialog(t('Undo changes'), load, (plan, preview) => {
    const deletion = deletions[values.choice];
    const choices = { ...deletions.map(describeDeletion), all: t('All changes after a revision or time') };
    const counts = plan && { n: number(plan.revision), deleted: number(plan.deleted.length), restored: number(plan.restored.length), changed: number(plan.changed.length) };
    return {
      content: [
        nameBlock(deletion?.prefix ?? prefix),
        deletions.length > 0 && field(t('What to undo'), select(values, 'choice', choices, bound(values, 'choice', { input: () => preview.reset() }))),
        !deletion && field(t('Go back to a revision or time'), textInput(values, 'target', bound(values, 'target', { input: () => preview.reset(TYPING_MS) }))),
        plan && h('p', { class: 'undo-summary', role: 'status' }, h('strong', {}, deletion ? t('{restored} restored. No other key changes.', counts)
          : t('Back to revision {n}: {deleted} deleted, {restored} restored, {changed} changed', counts))),
        plan?.isKubernetes && h('p', { class: 'problem' }, t('These are Kubernetes objects. Use the command below, which checks that the cluster can keep them.')),
      ],
      effects: plan && effectsOf(plan),
      command: deletion ? keyCommand(`rollback --deleted ${revisionsOf(deletion)}`, deletion.prefix)
        : keyCommand(`rollback --to ${plan ? `${plan.revision} --as-of ${plan.asOf}` : shellWord(values.target.trim() || 'REVISION')}`, prefix),
      label: !plan?.isKubernetes && t('Undo'),
      danger: !deletion,
      submit: async (task) => {
        await carryOut(plan, task);
        report(plan);
      },
    };
  }, { wide: true });
}

/** Undoes the deletion of keys below `prefix` in one revision. */
export const undoRevision = (prefix, revision) => undo(prefix, { deletions: [{ prefix, first: revision, last: revision }], revision: revision - 1 });
