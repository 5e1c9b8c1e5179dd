// Writes the steps of an undo. Each step has a condition of its own, so that a key that was changed meanwhile is left alone.

import { call, fromBase64 } from './api.js';
import { redraw } from './dom.js';
import { number } from './format.js';
import { bytesOf, holder } from './prefix_reader.js';
import { t } from './text.js';

const UNIT_BYTES = 2048;
const TXN_BYTES = 1500 << 10; // fits into a request with the default limits
const BYTES_PER_STEP = 50;
const FAN_OUT = 20; // the limit on operations falls with each level of nesting, so steps form a tree of three levels
const ATTEMPTS = 5;

/** `pair` is the key's wanted state, as the gateway writes it. The key has to be at `modRevision` (0: absent). */
export const stepOf = ({ key, value, lease }, modRevision, isDeletion = false) => ({ pair: { key, value, lease }, modRevision, isDeletion });

/** How many of the steps fit into one transaction. */
function countFitting(steps) {
  let bytes = 0;
  const end = steps.findIndex(({ pair: { key, value = '' } }, i) =>
    i === FAN_OUT ** 3 || (bytes += BYTES_PER_STEP + (3 * key.length + value.length) * 3 / 4) > TXN_BYTES);
  return end < 0 ? steps.length : Math.max(end, 1);
}

export const isAtomic = (steps) => countFitting(steps) === steps.length;

function groupsOf(steps) {
  let size = 1;
  while (size * FAN_OUT < steps.length) size *= FAN_OUT;
  return Array.from({ length: Math.ceil(steps.length / size) }, (_, i) => steps.slice(i * size, (i + 1) * size));
}

function txnOf(steps) {
  if (steps.length > 1) return { success: groupsOf(steps).map((group) => ({ request_txn: txnOf(group) })) };
  const [{ pair, modRevision, isDeletion }] = steps;
  const { key } = pair;
  return {
    compare: [{ key, target: 'MOD', result: 'EQUAL', mod_revision: modRevision }],
    success: [isDeletion ? { request_delete_range: { key } } : { request_put: pair }],
    failure: [{ request_range: { key } }],
  };
}

/** The steps whose keys are not in the wanted state. A key may be in that state because of an earlier attempt. */
function failedSteps(steps, { succeeded, responses }) {
  if (steps.length > 1) return groupsOf(steps).flatMap((group, i) => failedSteps(group, responses[i].response_txn));
  if (succeeded) return [];
  const [{ pair, isDeletion }] = steps;
  const found = responses[0].response_range.kvs?.[0];
  return (found ? !isDeletion && found.value === pair.value && found.lease === pair.lease : isDeletion) ? [] : steps;
}

/** Returns the steps that were left out. The conditions make a repetition after a leader change harmless. */
async function write(steps, attempts = ATTEMPTS) {
  try {
    return failedSteps(steps, await call('kv/txn', txnOf(steps)));
  } catch (error) {
    if (/leader changed|timed out/.test(error.message) && attempts > 1) return write(steps, attempts - 1);
    if (/lease not found/.test(error.message) && steps.length === 1) return steps;
    if (!/lease not found|too many operations|too large|larger than max/.test(error.message) || steps.length === 1) throw error;
    const half = steps.length >> 1;
    return [...await write(steps.slice(0, half)), ...await write(steps.slice(half))];
  }
}

/** In the database, where large records are rounded up, and small ones share pages. */
function storedBytesOf(pair) {
  const size = bytesOf(pair) * 3 / 4;
  return size > UNIT_BYTES ? Math.ceil(size / UNIT_BYTES) * UNIT_BYTES : 2 * UNIT_BYTES / Math.floor(2 * UNIT_BYTES / size);
}

/** Removes finished steps from the plan, so that a second attempt continues, and records them in `plan.done` and `plan.skipped`. */
export async function carryOut(plan, task) {
  const { prefix, revision, steps } = plan;
  const hold = holder(prefix);
  const room = Number((await hold(revision, 'BEGUN')).room_bytes ?? Infinity);
  // If an undo filled the database, the history needed for the remaining steps would soon be compacted.
  if (steps.reduce((sum, { pair }) => sum + storedBytesOf(pair), 0) > Math.max(room, TXN_BYTES)) {
    throw new Error(t('The database has no room for these keys. Raise the setting quota-backend-bytes.'));
  }
  while (steps.length > 0) {
    await hold(revision);
    const count = countFitting(steps);
    const failed = await write(steps.slice(0, count));
    steps.splice(0, count);
    plan.done += count - failed.length;
    plan.skipped.push(...failed.map(({ pair }) => fromBase64(pair.key)));
    task.progress = t('Keys rolled back so far: {done} of {all}.', { done: number(plan.done), all: number(plan.done + plan.skipped.length + steps.length) });
    redraw();
  }
  await hold(revision, 'DONE');
}
