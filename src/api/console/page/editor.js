// Edits the value of a key, while other clients may change the key too.

import { changeIf, fromText, overwrite, putOperation } from './api.js';
import { focusOn, h, memo } from './dom.js';
import { hexId } from './format.js';
import { Task, toast } from './messages.js';
import { t } from './text.js';
import { differenceView } from './value_views.js';
import { describe, fromHex, isJson, layOutJson, toHex } from './values.js';
import { bound, button, icon, VERBATIM, visibleUser } from './widgets.js';

// A text area turns every line end into "\n". So this symbol stands for a carriage return, unless all lines end with "\r\n".
const CR = '\u240d';

/** The state of an edit that begins with `record`. */
export function draftOf({ value, mod_revision: modRevision, lease }) {
  const { kind, text } = describe(value);
  const isText = text !== null && !(text.includes('\r') && text.includes(CR));
  const lineEnd = isText && text.includes('\r\n') && !/(^|[^\r])\n/.test(text) ? '\r\n' : '\n';
  const lines = isText ? text.replaceAll(lineEnd, '\n') : toHex(value);
  const begun = lines.replaceAll('\r', CR);
  return { text: begun, begun, modRevision, lease, isText, lineEnd, marksCr: begun !== lines, isJson: isText && kind === 'JSON' };
}

export class Editor {
  #difference = memo((theirs) => differenceView(theirs, this.#edited() ?? ''));

  /** `data` is the source of the key's view. `close()` ends the editing. */
  constructor(key, data, draft, close) {
    Object.assign(this, { key, data, draft, close, isWarned: false, task: null, failure: '' });
    this.rows = Math.min(28, Math.max(6, draft.text.split('\n').length + 1));
  }

  hasEdits() {
    return this.draft.text !== this.draft.begun;
  }

  #text() {
    const { text, lineEnd, marksCr } = this.draft;
    return (marksCr ? text.replaceAll(CR, '\r') : text).replaceAll('\n', lineEnd);
  }

  #edited() {
    return this.draft.isText ? fromText(this.#text()) : fromHex(this.draft.text);
  }

  #cancel() {
    if (!this.hasEdits() || confirm(t('Discard what you have typed?'))) this.close();
  }

  #format() {
    this.failure = isJson(this.#text()) ? '' : t('This is not valid JSON, so it was not formatted.');
    if (!this.failure) this.draft.text = layOutJson(this.#text());
  }

  #check(value) {
    if (value === null) return t('This is not valid hexadecimal.');
    if (!this.draft.isJson || this.isWarned || isJson(this.#text())) return '';
    this.isWarned = true;
    return t('This is no longer valid JSON. To save it anyway, save again.');
  }

  /** A key that exists keeps its lease, and a deleted one gets its last lease back. */
  async #put(value, isForced) {
    const { modRevision, lease } = this.draft;
    try {
      if (isForced) return (await overwrite(this.key, value, lease)).revision;
      return await changeIf(this.key, modRevision, putOperation(this.key, value, modRevision === '0' ? { lease } : { ignore_lease: true }));
    } catch (error) {
      if (!lease || !/lease not found/.test(error.message)) throw error;
      this.draft.lease = undefined;
      throw new Error(t('The lease {id} has ended. To save the key as a permanent one, save again.', { id: hexId(lease) }), { cause: error });
    }
  }

  async #save(isForced = false) {
    if (this.task) return;
    const [value, text] = [this.#edited(), this.draft.text];
    this.failure = this.#check(value);
    if (this.failure) return;
    this.task = new Task(t('Save'), { isWatched: () => this.data.value !== undefined && !this.isClosed });
    const isSaved = await this.task.run(async () => {
      const revision = await this.#put(value, isForced);
      await this.data.refresh();
      if (revision === false) throw new Error(t('Not saved, because the key was changed in the meantime.'));
      Object.assign(this.draft, { modRevision: revision, begun: text });
    });
    this.failure = this.task.failure;
    this.task = null;
    if (!isSaved) return;
    toast(t('Saved.'));
    if (!this.hasEdits()) this.close(); // the user may have typed on
  }

  #onKey(event) {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) return this.#save();
    if (event.key !== 'Escape' || event.isComposing) return undefined;
    event.stopPropagation();
    return this.#cancel();
  }

  #conflict() {
    const { record: theirs, versions } = this.data.value;
    const modRevision = theirs?.mod_revision ?? '0';
    if (modRevision === this.draft.modRevision || this.task) return null;
    const who = versions[0]?.user;
    const keepMine = () => {
      const { lease } = versions.find(({ deleted }) => !deleted) ?? this.draft;
      Object.assign(this.draft, { modRevision, lease });
      this.failure = '';
      focusOn('textarea.value');
    };
    return h('div', { class: 'notice conflict' },
      h('p', { role: 'alert' }, icon('warning'), h('span', {}, !theirs ? t('This key was deleted while you were editing.')
        : who ? t('{who} changed this key while you were editing.', { who: visibleUser(who) }) : t('This key was changed while you were editing.'))),
      theirs && h('details', { open: true }, h('summary', {}, t('From their value to yours')), this.#difference(theirs.value, this.draft.text)),
      h('div', { class: 'editor-actions' },
        button(theirs ? t('Use theirs') : t('Leave it deleted'), this.close), button(t('Keep editing mine'), keepMine),
        theirs && button(t('Save mine anyway'), () => this.#save(true), { kind: 'danger-text' })));
  }

  render() {
    return h('div', { key: 'editor', class: 'key-body', on: { keydown: (event) => this.#onKey(event) } },
      this.#conflict(),
      h('textarea', { class: 'value', rows: this.rows, 'aria-label': t('Value'), ...VERBATIM, ...bound(this.draft, 'text') }),
      this.failure && h('p', { class: 'problem', role: 'alert' }, this.failure),
      h('div', { class: 'editor-actions' },
        !this.draft.isText && h('span', { class: 'soft' }, t('Bytes in hexadecimal.')),
        this.draft.marksCr && h('span', { class: 'soft' }, t('{symbol} is a carriage return.', { symbol: CR })),
        this.draft.isJson && button(t('Format'), () => this.#format(), { kind: 'quiet' }),
        h('span', { class: 'spacer' }),
        button(t('Cancel'), () => this.#cancel()),
        button(t('Save'), () => this.#save(), { kind: 'primary', title: 'Ctrl+Enter', 'aria-disabled': this.task && 'true' })));
  }
}
