// One key: value, history and editor.

import { call, changeIf, deleteOperation, fromBase64, fromText, putOperation, read, toBase64, toBytes, toText } from './api.js';
import { button, commandLine, copy, download, explain, fill, h, icon, iconButton, keyName, nothing, openDialog, openMenu, toast, toastError, submitButton, tag, timeAgo, visible, visibleText } from './dom.js';
import { hexId, keyCommand, number, size } from './format.js';
import { copyKey } from './key_actions.js';
import { isSerializable, leader, live, mayWrite, state } from './live.js';
import { counted, t } from './text.js';
import { beginning, describe, differences, fromHex, highlight, isLong, layOutJson, preview, toHex, withLineEnds } from './values.js';

const VERSIONS = 20;
const VERSIONS_BYTES = 4 << 20; // of values, which are all loaded

/** Lines around changes that are shown with them. */
const CONTEXT = 3;

function differenceView(before, after) {
  const [a, b] = [before, after].map(describe);
  const bothJson = a.kind === 'JSON' && b.kind === 'JSON';
  const shown = (value) => (bothJson ? value.shown : value.text ?? value.shown);
  const lines = differences(shown(a), shown(b));
  const isNear = lines.map(() => false);
  lines.forEach(([sign], i) => {
    if (sign !== ' ') isNear.fill(true, Math.max(0, i - CONTEXT), i + CONTEXT + 1);
  });
  const view = h('pre', { class: 'value difference', tabindex: 0 });
  if (!isNear.includes(true)) return h('p', { class: 'soft' }, t('The two values are the same.'));
  lines.forEach(([sign, line], i) => {
    if (isNear[i]) {
      view.append(h('div', { class: { '+': 'added', '-': 'removed', ' ': 'same' }[sign] },
        h('span', { class: 'sign' }, sign), visibleText(line)));
    } else if (i === 0 || isNear[i - 1]) {
      view.append(h('div', { class: 'gap' }, '⋯'));
    }
  });
  return view;
}

const fileName = (key) => key.split('/').at(-1).replace(/[^\w.-]+/g, '_').replace(/^\.+/, '') || 'value';

function valueView(value) {
  const shown = value.kind === 'empty' ? t('(empty)') : value.shown;
  const view = h('pre', { class: ['value', value.kind === 'empty' && 'soft'], tabindex: 0, 'aria-label': t('Value') });
  const paint = (text) => fill(view, ...highlight(text, value.kind).map(([piece, kind]) =>
    h('span', { class: kind }, piece.split(/(\n|\t)/).map((part) => (part === '\n' || part === '\t' ? part : visibleText(part))))));
  if (!isLong(shown)) {
    paint(shown);
    return view;
  }
  paint(beginning(shown));
  const more = button(t('Show all {size}', { size: size(shown.length) }), () => {
    view.textContent = shown;
    more.remove();
  });
  return [view, more];
}

export class KeyView {
  /** `open(key)` shows another key. `leave()` is called when there is nothing left to show. */
  constructor(key, open, leave) {
    this.key = key;
    this.open = open;
    this.leave = leave;
    this.record = null;
    this.versions = [];
    this.opened = new Set(); // revisions whose details are open
    this.editor = null;
    this.element = h('article', { class: 'key' });
    this.onChanges = ({ detail }) => {
      if (!detail.isFirst && (detail.more || detail.changes.some((change) => change.key === key))) this.refresh();
    };
    live.addEventListener('changes', this.onChanges);
  }

  end() {
    live.removeEventListener('changes', this.onChanges);
  }

  hasEdits() {
    return this.editor !== null && this.editor.area.value !== this.editor.begun;
  }

  async refresh() {
    try {
      const serializable = state.members !== null && !leader(); // better than nothing
      const record = await read(this.key, { serializable });
      const most = Math.max(1, Math.min(VERSIONS, Math.floor(VERSIONS_BYTES / (record?.value.length || 1))));
      const history = await call('history/changes', { key: toBase64(this.key), limit: String(most + 1), serializable });
      const wasAt = this.record?.mod_revision;
      this.record = record;
      this.shownVersions = most;
      this.versions = (history.changes ?? []).map(({ event, unix_seconds: seconds, user }) => ({
        revision: event.kv.mod_revision,
        isDeletion: event.type === 'DELETE',
        value: fromBase64(event.kv.value),
        seconds,
        user,
      }));
      this.hasMore = history.more ?? false;
      this.below = record || this.versions.length > 0 ? 0
        : Number((await call('console/level', { serializable: isSerializable(), prefix: toBase64(this.key), limit: '1' })).keys ?? 0);
      if (this.editor) {
        if ((record?.mod_revision ?? 0) !== this.editor.modRevision) this.showConflict();
        return;
      }
      // Render only after a change, so that the reader's position and open details stay.
      if (this.shownStamp !== this.stamp()) this.render(wasAt !== undefined && wasAt !== record?.mod_revision);
    } catch (error) {
      if (this.record) return;
      fill(this.element, nothing(t('This key cannot be shown'), explain(error)));
    }
  }

  /** Changes when there is something new to show. */
  stamp() {
    return `${this.record?.mod_revision} ${this.versions[0]?.revision}`;
  }

  render(hasChanged = false) {
    this.shownStamp = this.stamp();
    this.element.classList.remove('editing');
    const hadFocus = this.element.contains(document.activeElement);
    const { key, record } = this;
    const value = record && describe(record.value);
    const writable = mayWrite(key);
    const newest = this.versions[0];
    const header = h('header', { class: 'key-header' },
      iconButton('back', t('Back'), this.leave, { class: 'icon-button only-narrow' }),
      h('h1', {}, keyName(key, { tabindex: -1 }), iconButton('copy', t('Copy the name'), () => copy(toText(key) ?? visible(key)))),
      h('div', { class: 'actions' },
        record && writable && value.editable && button(t('Edit'), () => this.edit(), { name: 'edit', title: 'E' }),
        record && writable && iconButton('more', t('More'), ({ currentTarget }) => openMenu(currentTarget, [
          ['copy', t('Copy the value'), () => copy(value.text ?? value.shown)],
          ['plus', t('Copy the key…'), () => copyKey(key, this.open)],
          ['edit', t('Rename the key…'), () => copyKey(key, this.open, { moves: true })],
          ['trash', t('Delete the key'), () => this.remove(), true],
        ]), { 'aria-haspopup': 'menu' })));
    if (!record && this.versions.length === 0) {
      fill(this.element, header, nothing(t('This key does not exist'), this.below > 0
        ? counted(this.below, '{n} key begins with this name.', '{n} keys begin with this name.')
        : t('It is not in the history either.')));
      return;
    }
    const facts = record ? [
      [t('Size'), size(record.value.length)],
      [t('Version'), number(record.version)],
      [t('Revision'), number(record.mod_revision)],
      newest?.seconds > 0 && [t('Changed'), timeAgo(newest.seconds)],
      newest?.user && [t('By'), visibleText(newest.user)],
      record.lease && record.lease !== '0' && [t('Lease'), h('a', { href: '#/leases' }, hexId(record.lease))],
    ] : [];
    fill(this.element,
      header,
      record && h('dl', { class: 'facts' }, facts.filter(Boolean).map(([name, text]) => h('div', {}, h('dt', {}, name), h('dd', {}, text)))),
      this.body = h('div', { class: ['key-body', hasChanged && 'changed'] }, record
        ? [h('div', { class: 'value-head' }, tag(t(value.kind)),
          button(t('Download'), () => download([toBytes(record.value)], fileName(key)), { name: 'download', kind: 'quiet' })), valueView(value)]
        : h('p', { class: 'notice' }, icon('trash'), h('span', {}, t('This key was deleted, but its history is still there. Choose a value to restore.')))),
      this.history());
    if (hadFocus) (header.querySelector('.actions .button') ?? header.querySelector('.key-name')).focus({ preventScroll: true });
  }

  history() {
    const list = h('ol', { class: 'versions' });
    const isLiving = this.record !== null;
    this.versions.slice(0, this.shownVersions).forEach((version, i) => {
      const isCurrent = i === 0 && isLiving;
      const previous = this.versions[i + 1];
      const details = h('div', { class: 'version-details', hidden: true });
      const open = () => {
        details.hidden = !details.hidden;
        toggle.setAttribute('aria-expanded', String(!details.hidden));
        this.opened[details.hidden ? 'delete' : 'add'](version.revision);
        if (details.childElementCount > 0) return;
        const before = previous && !previous.isDeletion ? previous.value : '';
        details.append(version.isDeletion || !previous || previous.isDeletion
          ? [valueView(describe(version.isDeletion ? before : version.value))].flat()[0]
          : differenceView(before, version.value));
      };
      const what = version.isDeletion ? t('deleted') : !previous || previous.isDeletion ? t('created') : t('changed');
      const toggle = h('button', { type: 'button', class: 'version-line', 'aria-expanded': 'false', on: { click: open } },
        icon('chevron'),
        h('span', { class: ['verb', version.isDeletion && 'bad'] }, isCurrent ? t('now') : what),
        version.seconds > 0 ? timeAgo(version.seconds) : h('time'),
        h('span', { class: 'preview' }, version.isDeletion ? '' : visibleText(preview(version.value))),
        version.user && h('span', { class: 'soft' }, version.user),
        h('span', { class: 'revision', title: t('Revision') }, number(version.revision)));
      const canReturn = !isCurrent && !version.isDeletion && mayWrite(this.key) && version.value !== this.record?.value;
      list.append(h('li', {}, h('div', { class: 'version' }, toggle,
        canReturn ? button(t('Restore'), () => this.bringBack(version), { name: 'undo', kind: 'quiet' }) : h('span', { class: 'no-button' })), details));
      if (this.opened.has(version.revision)) open();
    });
    return h('section', { class: 'history' }, h('h2', {}, t('History')), list,
      this.hasMore && h('p', { class: 'soft' }, t('There are older versions:'), ' ', h('code', {}, keyCommand('history', this.key))));
  }

  async bringBack(version) {
    try {
      const isLiving = this.record !== null;
      const before = this.record;
      const revision = await changeIf(this.key, this.record?.mod_revision ?? 0,
        putOperation(this.key, version.value, isLiving ? { ignore_lease: true } : {}));
      if (revision === false) {
        toast(t('The key was changed in the meantime. Check it again.'), { bad: true });
        return this.refresh();
      }
      toast(t('The value of revision {n} was restored.', { n: number(version.revision) }), {
        label: t('Undo'),
        action: () => changeIf(this.key, revision, isLiving
          ? putOperation(this.key, before.value, { ignore_lease: true })
          : deleteOperation(this.key)).then(() => this.refresh(), toastError),
      });
      return this.refresh();
    } catch (error) {
      return toastError(error);
    }
  }

  // Editing.

  edit() {
    this.element.classList.add('editing');
    const value = describe(this.record.value);
    const isText = value.text !== null;
    const begun = isText ? value.text.replace(/\r\n?/g, '\n') : toHex(this.record.value);
    const area = h('textarea', {
      class: 'value', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off', 'aria-label': t('Value'), value: begun,
      on: {
        keydown: (event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.save();
          if (event.key === 'Escape') {
            event.stopPropagation();
            this.cancel();
          }
        },
      },
    });
    this.editor = { area, begun: area.value, isText, original: this.record.value, modRevision: this.record.mod_revision };
    this.conflict = h('div', { hidden: true, role: 'alert' });
    const rows = Math.min(28, Math.max(6, begun.split('\n').length + 1));
    area.rows = rows;
    fill(this.body,
      this.conflict, area,
      h('div', { class: 'editor-actions' },
        !isText && h('span', { class: 'soft' }, t('Bytes in hexadecimal.')),
        value.kind === 'JSON' && button(t('Format'), () => (area.value = layOutJson(area.value)), { kind: 'quiet' }),
        h('span', { class: 'spacer' }),
        button(t('Cancel'), () => this.cancel()),
        button(t('Save'), () => this.save(), { kind: 'primary', title: 'Ctrl+Enter' })));
    area.focus();
    area.setSelectionRange(0, 0);
  }

  cancel() {
    this.editor = null;
    this.render();
  }

  edited() {
    const { area, isText, original } = this.editor;
    return isText ? fromText(withLineEnds(area.value, toText(original))) : fromHex(area.value);
  }

  async save() {
    const value = this.edited();
    if (value === null) return toast(t('This is not valid hexadecimal.'), { bad: true });
    const lost = describe(this.editor.original).kind === 'JSON' && describe(value).kind !== 'JSON';
    if (lost && !this.editor.isWarned) {
      this.editor.isWarned = true;
      return toast(t('This is no longer valid JSON. To save it anyway, save again.'), { bad: true });
    }
    try {
      const isLiving = this.editor.modRevision !== 0;
      const revision = await changeIf(this.key, this.editor.modRevision,
        putOperation(this.key, value, isLiving ? { ignore_lease: true } : {}));
      if (revision === false) return await this.refresh();
      this.editor = null;
      await this.refresh();
      return toast(t('Saved.'));
    } catch (error) {
      return toastError(error);
    }
  }

  /** Handles a concurrent change of the key that is being edited. */
  showConflict() {
    const theirs = this.record;
    const who = this.versions[0]?.user;
    this.conflict.hidden = false;
    this.conflict.className = 'notice conflict';
    fill(this.conflict,
      h('p', {}, icon('warning'), h('span', {}, theirs
        ? t(who ? '{who} changed this key while you were editing.' : 'This key was changed while you were editing.', { who })
        : t('This key was deleted while you were editing.'))),
      theirs && h('details', { open: true }, h('summary', {}, t('From their value to yours')), differenceView(theirs.value, this.edited() ?? '')),
      h('div', { class: 'editor-actions' },
        button(theirs ? t('Use theirs') : t('Leave it deleted'), () => this.cancel()),
        button(t('Keep editing mine'), () => {
          this.editor.modRevision = theirs?.mod_revision ?? 0;
          this.conflict.hidden = true;
          this.editor.area.focus();
        })));
  }

  async remove() {
    const { mod_revision: modRevision } = this.record;
    openDialog(t('Delete this key?'), [
      h('p', {}, keyName(this.key, { class: 'key-name block' })),
      h('p', { class: 'soft' }, t('Until the next compaction, you can restore it from its history.')),
      commandLine(keyCommand('del', this.key)),
    ], {
      actions: [submitButton(t('Delete'), { danger: true })],
      submit: async () => {
        const revision = await changeIf(this.key, modRevision, deleteOperation(this.key));
        await this.refresh();
        if (revision === false) throw new Error(t('The key was changed in the meantime. Check it again.'));
      },
    });
  }
}
