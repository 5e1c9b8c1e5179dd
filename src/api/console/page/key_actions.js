// Dialogs for actions on keys, each with the equivalent command.

import { call, changeIf, fromBase64, fromText, putOperation, rangeOf, read, toBase64, toText } from './api.js';
import { commandLine, field, h, keyName, openDialog, toast, submitButton } from './dom.js';
import { keyCommand, number } from './format.js';
import { undoPrefix } from './prefix_actions.js';
import { counted, t } from './text.js';

const nameInput = (value) => h('input', {
  name: 'key', required: true, autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', autofocus: true, value,
});

/** Prompts for a new key, and calls `done(key)` after the write. */
export function createKey(prefix, done) {
  const name = nameInput(toText(prefix) ?? '');
  const value = h('textarea', { name: 'value', rows: 6, spellcheck: 'false' });
  openDialog(t('New key'), [
    field(t('Name'), name), field(t('Value'), value),
    commandLine(() => keyCommand('put', fromText(name.value || 'NAME'), fromText(value.value)), undefined, [name, value]),
  ], {
    actions: [submitButton(t('Create'))],
    submit: async () => {
      const key = fromText(name.value);
      if ((await changeIf(key, 0, putOperation(key, fromText(value.value)))) === false) {
        throw new Error(t('A key with this name already exists.'));
      }
      done(key);
    },
  });
}

/** Prompts for a name, copies or moves the value there, and calls `done(name)`. */
export function copyKey(key, done, { moves = false } = {}) {
  const name = nameInput(toText(key) ?? '');
  openDialog(moves ? t('Rename the key') : t('Copy the key'), [
    h('p', {}, keyName(key, { class: 'key-name block' })),
    field(t('New name'), name),
    commandLine(() => keyCommand(moves ? 'mv' : 'cp', key, fromText(name.value)), undefined, [name]),
  ], {
    actions: [submitButton(moves ? t('Rename') : t('Copy'))],
    submit: async () => {
      const to = fromText(name.value);
      const record = await read(key);
      if (!record) throw new Error(t('The key was changed in the meantime. Check it again.'));
      const answer = await call('kv/txn', {
        compare: [
          { key: toBase64(to), target: 'VERSION', result: 'EQUAL', version: '0' },
          { key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: record.mod_revision },
        ],
        success: [
          putOperation(to, record.value, { lease: record.lease ?? '0' }),
          ...(moves ? [{ request_delete_range: { key: toBase64(key) } }] : []),
        ],
        failure: [{ request_range: { key: toBase64(to), count_only: true } }],
      });
      if (!answer.succeeded) {
        const isTaken = Number(answer.responses?.[0]?.response_range?.count ?? 0) > 0;
        throw new Error(isTaken ? t('A key with this name already exists.') : t('The key was changed in the meantime. Check it again.'));
      }
      done(to);
    },
  });
}

/** Deletes all keys that begin with a prefix, once their number was confirmed. */
export async function deletePrefix(prefix, done) {
  const counting = await call('kv/range', { ...rangeOf(prefix), limit: '5', keys_only: true });
  const count = Number(counting.count ?? 0);
  const { revision } = counting.header;
  const typed = h('input', { inputmode: 'numeric', autocomplete: 'off', autofocus: true, required: true });
  openDialog(t('Delete all keys below this name?'), [
    h('p', {}, keyName(prefix, { class: 'key-name block' })),
    h('p', {}, counted(count, '{n} key will be deleted, such as', '{n} keys will be deleted, such as')),
    h('ul', { class: 'examples' }, (counting.kvs ?? []).map((pair) => h('li', {}, keyName(fromBase64(pair.key))))),
    count > 1 && field(t('Type the number of keys to continue'), typed),
    commandLine(keyCommand('del --prefix', prefix)),
  ], {
    actions: [submitButton(t('Delete'), { danger: true })],
    submit: async () => {
      if (count > 1 && typed.value.replace(/\D/g, '') !== String(count)) throw new Error(t('This is not the number of keys.'));
      // The user has not agreed to delete keys that were created after the count.
      const answer = await call('kv/txn', {
        compare: [{ ...rangeOf(prefix), target: 'CREATE', result: 'LESS', create_revision: String(Number(revision) + 1) }],
        success: [{ request_delete_range: rangeOf(prefix) }],
        failure: [{ request_range: { ...rangeOf(prefix), count_only: true } }],
      });
      const [response] = answer.responses;
      if (!answer.succeeded) {
        throw new Error(t('There are now {n} keys. Check again.', { n: number(response.response_range.count) }));
      }
      done();
      toast(counted(response.response_delete_range.deleted ?? 0, '{n} key was deleted.', '{n} keys were deleted.'), {
        label: t('Undo…'),
        action: () => undoPrefix(prefix, Number(answer.header.revision) - 1),
      });
    },
  });
}
