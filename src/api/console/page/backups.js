// Backups: the archive, and snapshot downloads.

import { call, hasLogin, stream, toBase64, Unreachable } from './api.js';
import { h } from './dom.js';
import { clock, shellWord, size } from './format.js';
import { isCurrent, isShadow, mayBeStale, sources, state } from './live.js';
import { Task, toast } from './messages.js';
import { commandLine, download } from './output.js';
import { byCause, causeCard } from './problems.js';
import { t } from './text.js';
import { page, View } from './view.js';
import { button, icon, visibleText } from './widgets.js';

const SILENCE_MS = 120000; // the member may prepare a large snapshot for a while

let isSaving = false;

/** Like kvorumctl, refuses the data of a member that may have been cut off. */
async function checkLeader(signal) {
  const refusal = new Error(t('This member cannot reach a leader, so its snapshot could lack the latest changes.'));
  if (mayBeStale()) throw refusal;
  await call('kv/range', { key: toBase64('\0'), count_only: true, serializable: isShadow() }, { signal }).catch((error) => {
    throw /no leader|timed out/.test(error.message) ? refusal : error;
  });
}

/** Takes the snapshot's pieces as they come, and gives them to the browser as one file. */
async function fetchSnapshot(task) {
  await checkLeader(task.stop.signal);
  const pieces = [];
  let warning = '';
  let loaded = 0;
  let left = null;
  for await (const piece of stream('maintenance/snapshot', {}, { signal: task.stop.signal, timeoutMs: SILENCE_MS })) {
    const bytes = Uint8Array.fromBase64(piece.blob ?? '');
    pieces.push(new Blob([bytes]));
    loaded += bytes.length;
    left = Number(piece.remaining_bytes ?? 0);
    task.progress = t('{loaded} of {all}', { loaded: size(loaded), all: size(loaded + left) });
    warning = piece.warning;
  }
  if (left !== 0) throw new Unreachable();
  download(pieces, `kvorum-${new Date().toISOString().slice(0, 16).replace(':', '')}.db`);
  toast(warning ? t('The snapshot was saved, with a warning: {warning}', { warning }) : t('The snapshot was saved.'), { bad: Boolean(warning) });
}

/** The download continues in other views. */
async function saveSnapshot() {
  if (isSaving) return;
  isSaving = true;
  await new Task(t('Download a snapshot'), { onlyReads: true }).run(fetchSnapshot);
  isSaving = false;
}

function archiveTitle(session) {
  if (sources.session.isOld) return t('The state of the archive is unknown.');
  if (session.archive_awaits_base_backup) return t('The archive is waiting for its first base backup.');
  if (session.archive_error) return t('The archive is failing.');
  return isShadow() ? t('Every revision from {from} to {to} can be restored.', { from: session.archive_from_revision, to: session.archive_to_revision })
    : t('Every point from {from} to {to} can be restored.', { from: clock(session.archive_from_unix_seconds), to: clock(session.archive_to_unix_seconds) });
}

function archiveSection() {
  const { archive, archive_error: error, archive_awaits_base_backup: isNew, administrator } = state.session;
  if (!administrator) return h('p', { class: 'soft' }, t('Only administrators can see the archive.'));
  const problems = isCurrent() && byCause(state.problems.filter(({ code }) => code.startsWith('archive-'))).map((group) => causeCard(group));
  if (!archive) {
    return [h('h2', {}, t('Archive')), problems,
      h('p', {}, t('This member has no archive. An archive keeps every committed change outside the cluster, so that you can restore any point in time.'),
        ' ', t('See "Keep an archive" in the manual (guide/backup.md).'))];
  }
  const isFailing = Boolean(error) && !isNew;
  return [
    h('h2', {}, t('Archive')),
    h('div', { class: ['notice', isFailing && 'warning'] }, icon(isFailing ? 'warning' : 'backups'), h('div', {},
      h('p', {}, h('strong', {}, archiveTitle(state.session))),
      isFailing && h('p', { lang: 'en' }, visibleText(error)),
      h('p', {}, h('code', {}, archive)))),
    problems,
    commandLine(`kvorumutl list ${shellWord(archive)}`, t('Show what can be restored')),
    isShadow() // etcd's log entries have no times
      ? commandLine(`kvorumutl restore ${shellWord(archive)} --to-revision REVISION --data-dir DIR`, t('Create a new cluster from it'))
      : commandLine(`kvorumutl restore ${shellWord(archive)} --to-time 1h --data-dir DIR`, t('Create a new cluster with the data from an hour ago')),
  ];
}

export class Backups extends View {
  render() {
    return page(t('Backups'), {}, h('section', {}, archiveSection()),
      h('section', {}, h('h2', {}, t('Snapshot')),
        h('p', {}, t('A file with all current keys. You can create a new cluster from it, with Kvorum or with etcd.')),
        state.session.administrator && h('div', { class: 'editor-actions' }, button(t('Download a snapshot'), saveSnapshot, { 'aria-disabled': isSaving && 'true' })),
        commandLine(`kvorumutl snapshot save backup.db --endpoints ${shellWord(location.origin)}${hasLogin() ? ` --user ${shellWord(state.session.user)}` : ''}`),
        commandLine('kvorumutl snapshot restore backup.db --data-dir DIR', t('Create a new cluster from it'))));
  }
}
