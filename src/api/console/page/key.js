// One key: value, history and editor.

import { address, goToOverview, leaseAddress } from './address.js';
import { fromBase64, read, toBase64, toBytes, toText } from './api.js';
import { focusOn, h, memo } from './dom.js';
import { draftOf, Editor } from './editor.js';
import { hexId, number, size } from './format.js';
import { copyKey, deleteKey, restoreVersion } from './key_actions.js';
import { isSerializable, mayBeStale, mayWrite, query, state } from './live.js';
import { menuButton } from './menu.js';
import { copy, download, fileName } from './output.js';
import { counted, t } from './text.js';
import { differenceView, valueView } from './value_views.js';
import { describe, preview, toHex } from './values.js';
import { loaded, View } from './view.js';
import { button, definitions, flash, icon, iconButton, keyName, nothing, tag, timeAgo, verb, visibleName, visibleText, visibleUser } from './widgets.js';

// One page of the history. All values of a page are loaded.
const VERSIONS = 20;
const VERSIONS_BYTES = 4 << 20;

const decodeVersion = ({ event: { type, kv }, unix_seconds: seconds, user }) => ({
  revision: kv.mod_revision, deleted: type === 'DELETE', created: kv.version === '1', value: fromBase64(kv.value), lease: kv.lease, seconds, user,
});

/** How many of the versions fill `pages` pages. One more is needed for the oldest difference. */
function countToKeep(versions, pages) {
  let bytes = 0;
  const last = versions.findIndex(({ value }, i) => (bytes += value.length) > pages * VERSIONS_BYTES || i + 1 >= pages * VERSIONS);
  return last < 0 ? Infinity : last + 2;
}

/** Returns { versions, hasMore }. Begins at `record`, if there is one. Reuses the versions of `known`, an earlier result. */
async function loadHistory(key, record, pages, known, signal) {
  let versions = [];
  let hasMore = true;
  while (hasMore && versions.length < countToKeep(versions, pages)) {
    const limit = versions.length === 0 && known ? 2 : VERSIONS + 1;
    const before = versions.at(-1)?.revision ?? String(record ? Number(record.mod_revision) + 1 : 0);
    const answer = await query('history/changes', { key: toBase64(key), before, limit: String(limit) }, signal);
    versions = [...versions, ...(answer.changes ?? []).map(decodeVersion)];
    hasMore = answer.more ?? false;
    const overlap = known?.versions.findIndex(({ revision }) => revision === versions.at(-1)?.revision) ?? -1;
    if (hasMore && overlap >= 0) [versions, hasMore] = [[...versions, ...known.versions.slice(overlap + 1)], known.hasMore];
  }
  const count = countToKeep(versions, pages);
  return { versions: versions.slice(0, count), hasMore: hasMore || versions.length > count };
}

export class KeyView extends View {
  editor = null;
  pages = 1;
  changes = 0; // of the value, while the view is open
  opened = new Map(); // by revision: a function that renders the details
  held = null; // the data that stays on the screen while the pointer is in the history
  listed = []; // the history on the screen, as [version, previous version]
  focused = null; // the revision whose row has the focus
  expanded = new Set(); // the revisions whose long values are shown in full
  described = memo(describe);
  shownValue = memo((value, revision, isAll) => valueView(value, isAll, () => this.expanded.add(revision)));

  constructor(key) {
    super();
    this.key = key;
    this.data = this.source((signal, previous) => this.load(signal, previous), { follows: (change) => change.key === key });
  }

  hasEdits() {
    return this.editor?.hasEdits() ?? false;
  }

  async load(signal, previous) {
    const { key } = this;
    const { epoch } = state;
    const record = await read(key, { serializable: isSerializable(), signal });
    const history = await loadHistory(key, record, this.pages, previous?.epoch === epoch ? previous : null, signal);
    const below = record ? 0 : Number((await query('console/level', { prefix: toBase64(key), limit: '1' }, signal)).keys ?? 0);
    if (previous && previous.record?.mod_revision !== record?.mod_revision) this.changes += 1;
    return { record, ...history, below, epoch };
  }

  draft() {
    return this.editor.draft;
  }

  resume(draft) {
    const editor = new Editor(this.key, this.data, draft, () => {
      editor.isClosed = true;
      if (this.editor !== editor) return;
      this.editor = null;
      focusOn('#edit-key', { preventScroll: true });
    });
    this.editor = editor;
  }

  edit() {
    this.resume(draftOf(this.data.value.record));
    focusOn('textarea.value');
    document.activeElement.setSelectionRange(0, 0);
  }

  actions(record) {
    const { key } = this;
    const { text, editable } = this.described(record.value);
    const isWritable = mayWrite(key);
    return [
      isWritable && editable && button(t('Edit'), () => this.edit(), { name: 'edit', title: 'E', id: 'edit-key' }),
      menuButton(t('More'), () => [
        ['copy', text === null ? t('Copy the value in hexadecimal') : t('Copy the value'), () => copy(text ?? toHex(record.value))],
        isWritable && ['plus', t('Copy the key…'), () => copyKey(key)],
        isWritable && ['edit', t('Rename the key…'), () => copyKey(key, { moves: true })],
        isWritable && ['trash', t('Delete the key'), () => deleteKey(key, record), true],
      ]),
    ];
  }

  facts({ record, versions: [newest] }) {
    const isKnown = newest?.revision === record.mod_revision;
    return definitions('facts', [
      [t('Size'), size(record.value.length)],
      [t('Version'), number(record.version)],
      [t('Revision'), number(record.mod_revision)],
      isKnown && newest.seconds > 0 && [t('Changed'), timeAgo(newest.seconds)],
      isKnown && newest.user && [t('By'), visibleUser(newest.user)],
      record.lease && [t('Lease'), h('a', { href: leaseAddress(record.lease) }, hexId(record.lease))],
    ]);
  }

  body({ record, versions, below }) {
    if (record) {
      const value = this.described(record.value);
      return h('div', { class: ['key-body', flash(this.changes)] },
        h('div', { class: 'value-head' }, tag(t(value.kind)),
          button(t('Download'), () => download([toBytes(record.value)], fileName(this.key.split('/').at(-1)) || 'value'), { name: 'download', kind: 'quiet' })),
        this.shownValue(value, 'now', this.expanded.has('now')));
    }
    if (versions.length > 0) {
      return h('div', { class: 'key-body' },
        h('p', { class: 'notice' }, icon('trash'), h('span', {}, t('This key was deleted, but its history is still there. Choose a value to restore.'))));
    }
    return nothing(t('This key does not exist'),
      below > 0 ? counted(below, '{n} key begins with this name.', '{n} keys begin with this name.') : t('It is not in the history either.'),
      h('p', {}, h('a', { href: address(this.key, true) }, t('Show the keys and changes below this name'))));
  }

  toggle({ revision }) {
    if (this.opened.delete(revision)) return;
    this.opened.set(revision, memo((value, before, isAll) => (before === null
      ? valueView(describe(value), isAll, () => this.expanded.add(revision)) : differenceView(before, value))));
  }

  version(version, previous, record) {
    const { revision, deleted, value } = version;
    const isCurrent = revision === record?.mod_revision;
    const details = this.opened.get(revision);
    const before = previous && !previous.deleted ? previous.value : null;
    const canRestore = !deleted && mayWrite(this.key) && value !== record?.value;
    version.preview ??= visibleText(preview(value));
    const showResult = () => this.data.refresh().then(() => (this.held = null));
    return h('li', { key: revision, on: { focusin: () => (this.focused = revision), focusout: () => (this.focused = null) } },
      h('div', { class: 'version' },
        h('button', { type: 'button', class: 'version-line', 'aria-expanded': String(Boolean(details)), on: { click: () => this.toggle(version) } },
          icon('chevron'),
          isCurrent ? h('span', { class: 'verb' }, mayBeStale() ? t('latest') : t('now')) : verb(version),
          version.seconds > 0 ? timeAgo(version.seconds) : h('time'),
          h('span', { class: 'preview' }, version.preview),
          version.user && h('span', { class: 'soft' }, visibleUser(version.user)),
          h('span', { class: 'revision', title: t('Revision') }, number(revision))),
        canRestore ? button(t('Restore'), () => restoreVersion(this.key, version, record, showResult), { name: 'undo', kind: 'quiet' }) : h('span', { class: 'no-button' })),
      details && h('div', { class: 'version-details' },
        details(deleted ? before ?? '' : value, deleted ? null : before, this.expanded.has(revision))));
  }

  history(data) {
    const { record, versions, hasMore } = data;
    const showOlder = () => {
      this.pages += 1;
      this.held = null;
      return this.data.refresh();
    };
    const rows = (hasMore ? versions.slice(0, -1) : versions).map((version, i) => [version, versions[i + 1]]);
    // A row that is in use stays, when newer versions push it off the page.
    const isInUse = ([{ revision }]) => (this.opened.has(revision) || revision === this.focused) && Number(revision) < Number(rows.at(-1)?.[0].revision);
    this.listed = [...rows, ...this.listed.filter(isInUse)];
    const isPaused = record?.mod_revision !== this.data.value.record?.mod_revision;
    return versions.length > 0 && h('section', { class: 'history' },
      h('div', { class: 'section-head' }, h('h2', {}, t('History')), isPaused && h('span', { class: 'count' }, t('paused under the pointer'))),
      h('ol', { class: 'versions', on: { pointermove: ({ pointerType }) => pointerType !== 'touch' && (this.held ??= data), pointerleave: () => (this.held = null) } },
        this.listed.map(([version, previous]) => this.version(version, previous, record))),
      hasMore ? button(t('Show older versions'), showOlder, { kind: 'quiet' })
        : !versions.at(-1).created && h('p', { class: 'soft' }, t('Older versions have been compacted.')));
  }

  render() {
    const { key, editor } = this;
    const data = this.data.value && (this.held ?? this.data.value);
    return h('article', { class: ['key', editor && 'editing'] },
      h('header', { class: 'key-header' },
        iconButton('back', t('Back'), goToOverview, { class: 'icon-button only-narrow' }),
        h('h1', {}, keyName(key), iconButton('copy', t('Copy the name'), () => copy(toText(key) ?? visibleName(key)))),
        h('div', { class: 'actions' }, data?.record && this.actions(data.record))),
      data?.record && this.facts(data),
      data && editor?.render(),
      loaded(this.data, () => [!editor && this.body(data), this.history(data)], t('This key cannot be shown')));
  }
}
