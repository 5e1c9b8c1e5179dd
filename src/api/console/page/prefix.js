// One prefix: size, latest changes and actions.

import { call, fromBase64, toBase64 } from './api.js';
import { button, fill, h, iconButton, keyName, toastError, timeAgo } from './dom.js';
import { number, size } from './format.js';
import { deletePrefix } from './key_actions.js';
import { isSerializable, live, mayWrite } from './live.js';
import { exportPrefix, undoPrefix } from './prefix_actions.js';
import { counted, t } from './text.js';
import { measure, Recount, usageItems } from './usage.js';

const BIGGEST = 10;
const CHANGES = 1000;
const REVISIONS = 12;

export class PrefixView {
  /** `open(name, isPrefix)` shows something else; `leave()` goes back. */
  constructor(prefix, open, leave) {
    this.prefix = prefix;
    this.open = open;
    this.facts = h('dl', { class: 'figures' });
    this.biggest = h('section', {});
    this.changes = h('ol', { class: 'versions' });
    this.element = h('article', { class: 'overview prefix' },
      h('header', { class: 'key-header' },
        iconButton('back', t('Back'), leave, { class: 'icon-button only-narrow' }),
        h('h1', {}, keyName(prefix)),
        h('div', { class: 'actions' },
          button(t('Export…'), () => exportPrefix(prefix), { name: 'download' }),
          mayWrite(prefix) && button(t('Undo…'), () => undoPrefix(prefix, this.lastRevision && this.lastRevision - 1), { name: 'undo' }),
          mayWrite(prefix) && iconButton('trash', t('Delete…'), () => deletePrefix(prefix, () => {}).catch(toastError)))),
      this.facts, this.biggest, h('section', {}, h('h2', {}, t('Latest changes')), this.changes));
    this.recount = new Recount((signal) => Promise.all([this.showSizes(signal), this.showChanges(signal)]));
    this.onChanges = ({ detail }) => {
      if (detail.more || detail.changes.some(({ key }) => key.startsWith(prefix))) this.recount.soon();
    };
    live.addEventListener('changes', this.onChanges);
  }

  end() {
    live.removeEventListener('changes', this.onChanges);
    this.recount.end();
  }

  async showSizes(signal) {
    const usage = await measure(this.prefix, signal);
    fill(this.facts, [[t('Keys'), number(usage.keys)], [t('Size'), size(usage.bytes)], [t('History'), size(usage.historyBytes)]]
      .map(([name, text]) => h('div', {}, h('dt', {}, name), h('dd', {}, text))));
    this.biggest.hidden = usage.children.length === 0;
    fill(this.biggest, h('h2', {}, t('Largest prefixes and keys')),
      h('ul', { class: 'biggest' }, usageItems(usage.children.slice(0, BIGGEST), usage, this.open)));
  }

  /** A line for each revision: the deletion of a thousand keys is one thing to undo. */
  async showChanges(signal) {
    const answer = await call('console/recent', { serializable: isSerializable(), prefix: toBase64(this.prefix), limit: String(CHANGES) }, { signal });
    const revisions = new Map();
    for (const change of answer.changes ?? []) {
      if (!revisions.has(change.revision)) revisions.set(change.revision, []);
      revisions.get(change.revision).push(change);
    }
    this.lastRevision = Number(answer.changes?.[0]?.revision ?? 0);
    const lines = [...revisions.values()];
    fill(this.changes, lines.slice(0, REVISIONS).map((changes) => this.line(changes, answer.more && changes === lines.at(-1))),
      lines.length === 0 && h('li', { class: 'soft' }, t('None of the latest changes is below this name.')));
  }

  line(changes, isCut) {
    const [change] = changes;
    const key = fromBase64(change.key);
    const [verb, kind] = change.deleted ? [t('deleted'), 'bad'] : change.created ? [t('created'), 'good'] : [t('changed'), ''];
    return h('li', { class: 'version' },
      h('button', { type: 'button', class: 'prefix-change', on: { click: () => this.open(key, false) } },
        h('span', { class: ['verb', kind] }, verb),
        h('span', {}, keyName(key.slice(this.prefix.length) || key),
          changes.length > 1 && h('span', { class: 'soft' }, ' ', counted(changes.length - 1, 'and {n} more key', 'and {n} more keys'), isCut && '…')),
        h('span', { class: 'soft' }, change.user && `${change.user} · `,
          change.unix_seconds > 0 ? timeAgo(change.unix_seconds) : t('revision {n}', { n: number(change.revision) }))),
      mayWrite(this.prefix) && button(t('Undo from here'), () => undoPrefix(this.prefix, Number(change.revision) - 1), { kind: 'quiet' }));
  }
}
