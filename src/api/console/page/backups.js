// Backups: the archive, and snapshot downloads.

import { ApiError, fromBase64, toBytes } from './api.js';
import { button, commandLine, download, fill, h, icon, toast, toastError, visibleText } from './dom.js';
import { clock, shellWord, size } from './format.js';
import { isShadow, live, refreshSession, state } from './live.js';
import { byCause, causeCard } from './problems.js';
import { t } from './text.js';

const REFRESH_MS = 5000;

export class Backups {
  constructor() {
    this.archive = h('section', {});
    this.progress = h('span', { class: 'soft', role: 'status' });
    this.download = button(t('Download a snapshot'), () => this.save().catch(toastError));
    this.element = h('div', { class: 'page' }, h('header', {}, h('h1', {}, t('Backups'))), this.archive,
      h('section', {}, h('h2', {}, t('Snapshot')),
        h('p', {}, t('A file with all current keys. You can create a new cluster from it, with Kvorum or with etcd.')),
        state.session.administrator && h('div', { class: 'editor-actions' }, this.download, this.progress),
        commandLine(`kvorumutl snapshot save backup.db --endpoints ${shellWord(location.origin)}`),
        commandLine('kvorumutl snapshot restore backup.db --data-dir DIR', t('Create a new cluster from it'))));
    this.render();
    if (!state.members) live.addEventListener('members', () => this.render(), { once: true });
    this.timer = setInterval(() => !document.hidden && refreshSession().then(() => this.render(), () => {}), REFRESH_MS);
  }

  end() {
    clearInterval(this.timer);
    this.loading?.abort();
  }

  render() {
    const { archive, archive_error: error, archive_awaits_base_backup: isNew, administrator } = state.session;
    if (!administrator) {
      fill(this.archive, h('p', { class: 'soft' }, t('Only administrators can see the archive.')));
      return;
    }
    const problems = byCause(state.problems.filter(({ code }) => code.startsWith('archive-'))).map((group) => causeCard(group));
    if (!archive) {
      fill(this.archive, h('h2', {}, t('Archive')), problems,
        h('p', {}, t('This member has no archive. An archive keeps every committed change outside the cluster, so that you can restore any point in time.'),
          ' ', t('See "Keep an archive" in the manual (guide/backup.md).')));
      return;
    }
    const isFailing = Boolean(error) && !isNew;
    const revisions = { from: state.session.archive_from_revision, to: state.session.archive_to_revision };
    const title = isNew ? t('The archive is waiting for its first base backup.') : error ? t('The archive is failing.')
      : isShadow() ? t('Every revision from {from} to {to} can be restored.', revisions)
        : t('Every point from {from} to {to} can be restored.', {
          from: clock(state.session.archive_from_unix_seconds), to: clock(state.session.archive_to_unix_seconds),
        });
    fill(this.archive, h('h2', {}, t('Archive')),
      h('div', { class: ['notice', isFailing && 'warning'] }, icon(isFailing ? 'warning' : 'backups'), h('div', {},
        h('p', {}, h('strong', {}, title)),
        isFailing && h('p', { lang: 'en' }, visibleText(error)),
        h('p', {}, h('code', {}, archive)))),
      problems,
      commandLine(`kvorumutl list ${shellWord(archive)}`, t('Show what can be restored')),
      isShadow() // etcd's log entries have no times
        ? commandLine(`kvorumutl restore ${shellWord(archive)} --to-revision REVISION --data-dir DIR`, t('Create a new cluster from it'))
        : commandLine(`kvorumutl restore ${shellWord(archive)} --to-time 1h --data-dir DIR`, t('Create a new cluster with the data from an hour ago')));
  }

  /** Takes the snapshot's pieces as they come, and gives them to the browser as one file. */
  async save() {
    if (this.loading) return;
    this.loading = new AbortController();
    this.download.disabled = true;
    const token = sessionStorage.getItem('kvorum.token');
    const pieces = [];
    let loaded = 0;
    try {
      const response = await fetch('../v3/maintenance/snapshot', {
        method: 'POST', body: '{}', headers: token ? { Authorization: token } : {}, signal: this.loading.signal,
      });
      if (!response.ok) throw new ApiError(0, (await response.json().then((body) => body.error ?? body)).message);
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      let rest = '';
      for (;;) {
        const { done, value } = await reader.read();
        const lines = (rest + (value ?? '')).split('\n');
        rest = lines.pop();
        for (const line of lines) {
          const { result, error } = JSON.parse(line);
          if (error) throw new ApiError(error.code, error.message);
          const bytes = toBytes(fromBase64(result.blob));
          loaded += bytes.length;
          pieces.push(new Blob([bytes]));
          this.progress.textContent = t('{loaded} of {all}', { loaded: size(loaded), all: size(loaded + Number(result.remaining_bytes ?? 0)) });
        }
        if (done) break;
      }
      download(pieces, `kvorum-${new Date().toISOString().slice(0, 16).replace(':', '')}.db`);
      toast(t('The snapshot was saved.'));
    } finally {
      this.loading = null;
      this.download.disabled = false;
      this.progress.textContent = '';
    }
  }
}
