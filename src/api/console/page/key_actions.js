// Dialogs for actions on keys, each with the equivalent command.

import { goTo } from './address.js';
import { call, changeIf, deleteOperation, fromBase64, fromText, overwrite, putOperation, rangeOf, read, toBase64 } from './api.js';
import { openDialog, openPreviewDialog } from './dialog.js';
import { h } from './dom.js';
import { hexId, keyCommand, number } from './format.js';
import { mayRead } from './live.js';
import { Task, toast } from './messages.js';
import { counted, t } from './text.js';
import { undoRevision } from './undo.js';
import { differenceView } from './value_views.js';
import { bound, field, nameBlock, parseName, textInput, VERBATIM, visibleName } from './widgets.js';

const LISTED_KEYS = 1000;
const MAX_INLINE_BYTES = 1000;

const changedError = () => new Error(t('The key was changed in the meantime. Check it again.'));
const existsError = () => new Error(t('A key with this name already exists.'));

const keyField = (label, values) => field(label, textInput(values, 'key'), t('Write any byte in hexadecimal, such as \\x0a for a newline.'));

/** A long or binary value comes from a file. */
const putCommand = (key, value, flags = '') => (value.length > MAX_INLINE_BYTES || value.includes('\0')
  ? `${keyCommand(`put${flags}`, key)} < FILE` : keyCommand(`put${flags}`, key, value));

/** A key that changes all the time would never pass the check, so the second attempt `isForced`. */
class Attempts {
  isForced = false;

  async change(key, modRevision, operation) {
    const revision = await changeIf(key, modRevision, operation);
    if (revision !== false) return revision;
    this.isForced = true;
    throw new Error(t('The key was changed in the meantime. To go ahead anyway, confirm again.'));
  }
}

export function createKey(prefix) {
  const values = { key: visibleName(prefix), value: '' };
  openDialog(t('New key'), () => {
    const [key, value] = [parseName(values.key), fromText(values.value)];
    return {
      content: [keyField(t('Name'), values), field(t('Value'), h('textarea', { rows: 6, ...VERBATIM, ...bound(values, 'value') }))],
      command: putCommand(key || 'NAME', value),
      label: t('Create'),
      submit: async (task) => {
        if ((await changeIf(key, 0, putOperation(key, value))) === false) throw existsError();
        if (task.isWatched()) goTo(key);
      },
    };
  }, { resumes: true });
}

async function copyOrMove(key, to, moves) {
  if (to === key) throw existsError();
  const record = await read(key);
  if (!record) throw changedError();
  const answer = await call('kv/txn', {
    compare: [
      { key: toBase64(to), target: 'VERSION', result: 'EQUAL', version: '0' },
      { key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: record.mod_revision },
    ],
    success: [putOperation(to, record.value, { lease: record.lease ?? '0' }), ...(moves ? [deleteOperation(key)] : [])],
    failure: [{ request_range: { key: toBase64(to), count_only: true } }],
  });
  if (!answer.succeeded) throw Number(answer.responses?.[0]?.response_range?.count ?? 0) > 0 ? existsError() : changedError();
}

export function copyKey(key, { moves = false } = {}) {
  const values = { key: visibleName(key) };
  openDialog(moves ? t('Rename the key') : t('Copy the key'), () => {
    const to = parseName(values.key);
    return {
      content: [nameBlock(key), keyField(t('New name'), values)],
      effects: [
        moves && { isDeletion: true, text: t('The key with the old name is deleted.') },
        { text: t('The new key gets the same value and lease.') },
      ],
      command: keyCommand(moves ? 'mv' : 'cp', key, to),
      label: moves ? t('Rename') : t('Copy'),
      submit: async (task) => {
        await copyOrMove(key, to, moves);
        if (task.isWatched()) goTo(to);
      },
    };
  });
}

export function deleteKey(key, record) {
  const attempts = new Attempts();
  openDialog(t('Delete this key?'), () => ({
    content: [nameBlock(key), h('p', { class: 'soft' }, t('Until the next compaction, you can restore it from its history.'))],
    command: keyCommand('del', key),
    label: attempts.isForced ? t('Delete anyway') : t('Delete'),
    danger: true,
    submit: () => (attempts.isForced ? call('kv/deleterange', { key: toBase64(key) }) : attempts.change(key, record.mod_revision, deleteOperation(key))),
  }));
}

/** Writes an earlier version back. A key that exists (`record`) keeps its lease, and a deleted one gets the version's lease. */
export function restoreVersion(key, version, record, onRestored) {
  const attempts = new Attempts();
  const difference = differenceView(record?.value ?? '', version.value);
  const lease = record ? record.lease : version.lease;
  const isAlive = async (signal) => Boolean(lease) && Number((await call('lease/timetolive', { ID: lease }, { signal })).TTL ?? 0) >= 0;
  const undo = ({ revision, replaced }) => new Task(t('Undo')).run(async () => {
    const operation = replaced ? putOperation(key, replaced.value, { ignore_lease: true }) : deleteOperation(key);
    if ((await changeIf(key, revision, operation)) === false) throw changedError();
    toast(t('The restore was undone.'));
    await onRestored();
  });
  const describe = (hasLease) => ({
    content: [nameBlock(key), difference],
    effects: [lease && hasLease !== undefined && {
      text: hasLease ? t('The key keeps the lease {id}, and expires with that lease.', { id: hexId(lease) })
        : t('The lease {id} has ended, so the key becomes permanent.', { id: hexId(lease) }),
    }],
    command: putCommand(key, version.value, record ? ' --ignore-lease' : hasLease ? ` --lease ${hexId(lease)}` : ''),
    label: attempts.isForced ? t('Restore anyway') : t('Restore'),
    submit: async () => {
      const newLease = hasLease ? lease : '0';
      const operation = putOperation(key, version.value, record ? { ignore_lease: true } : { lease: newLease });
      const done = attempts.isForced ? await overwrite(key, version.value, newLease)
        : { revision: await attempts.change(key, record?.mod_revision ?? 0, operation), replaced: record };
      toast(t('The value of revision {n} was restored.', { n: number(version.revision) }), { label: t('Undo'), action: () => undo(done) });
      await onRestored();
    },
  });
  openPreviewDialog(t('Restore the value of revision {n}?', { n: number(version.revision) }), isAlive,
    (hasLease) => (mayRead(key) ? describe(hasLease) : { content: h('p', { class: 'problem' }, t('Your roles do not allow this.')) }), { wide: true });
}

/** Deletes all keys that begin with a prefix, once their number was confirmed. */
export function deletePrefix(prefix) {
  const values = { count: '' };
  const list = async (signal) => {
    const { kvs = [], count = 0, header } = await call('kv/range', { ...rangeOf(prefix), limit: String(LISTED_KEYS), keys_only: true }, { signal });
    return { keys: kvs.map(({ key }) => fromBase64(key)), count: Number(count), revision: Number(header.revision) };
  };
  openPreviewDialog(t('Delete all keys below this name?'), list, (found, preview) => ({
    content: nameBlock(prefix),
    effects: [found && {
      isDeletion: true, text: counted(found.count, '{n} key will be deleted:', '{n} keys will be deleted:'),
      keys: found.keys, unlisted: found.count - found.keys.length,
    }],
    confirmation: field(t('Type the number of keys to continue'), textInput(values, 'count', { inputmode: 'numeric' })),
    command: keyCommand('del --prefix', prefix),
    label: t('Delete'),
    danger: true,
    submit: async () => {
      if (values.count.replace(/\D/g, '') !== String(found.count)) throw new Error(t('This is not the number of keys.'));
      // The user has not agreed to delete keys that were created after the preview.
      const answer = await call('kv/txn', {
        compare: [{ ...rangeOf(prefix), target: 'CREATE', result: 'LESS', create_revision: String(found.revision + 1) }],
        success: [{ request_delete_range: rangeOf(prefix) }],
      });
      if (!answer.succeeded) {
        preview.reset();
        values.count = '';
        throw new Error(t('Nothing was deleted, because there are new keys. Check the list again.'));
      }
      toast(counted(answer.responses[0].response_delete_range.deleted ?? 0, '{n} key was deleted.', '{n} keys were deleted.'), {
        label: t('Undo…'),
        action: () => undoRevision(prefix, Number(answer.header.revision)),
      });
    },
  }));
}
