// Edits the value of a key, while other clients may change the key too.

import { changeIf, fromText, putOperation, toText } from './api.js';
import { focusOn, h, memo } from './dom.js';
import { Task, toast } from './messages.js';
import { t } from './text.js';
import { differenceView } from './value_views.js';
import { describe, fromHex, isJson, layOutJson, toHex, withLineEnds } from './values.js';
import { bound, button, icon, VERBATIM } from './widgets.js';

export class Editor {
  #difference = memo((theirs) => differenceView(theirs, this.#edited() ?? ''));

  /** `data` is the source of the key's view. `close()` ends the editing. */
  constructor(key, data, close) {
    const { record } = data.value;
    const { kind, text } = describe(record.value);
    const begun = text === null ? toHex(record.value) : text.replace(/\r\n?/g, '\n');
    Object.assign(this, { key, data, close, begun, text: begun, original: record.value, modRevision: record.mod_revision });
    Object.assign(this, { isText: text !== null, isJson: kind === 'JSON', isWarned: false, task: null, failure: '' });
    this.rows = Math.min(28, Math.max(6, begun.split('\n').length + 1));
  }

  hasEdits() {
    return this.text !== this.begun;
  }

  #edited() {
    return this.isText ? fromText(withLineEnds(this.text, toText(this.original))) : fromHex(this.text);
  }

  #cancel() {
    if (!this.hasEdits() || confirm(t('Discard what you have typed?'))) this.close();
  }

  #format() {
    this.failure = isJson(this.text) ? '' : t('This is not valid JSON, so it was not formatted.');
    if (!this.failure) this.text = layOutJson(this.text);
  }

  #check(value) {
    if (value === null) return t('This is not valid hexadecimal.');
    if (!this.isJson || this.isWarned || isJson(this.text)) return '';
    this.isWarned = true;
    return t('This is no longer valid JSON. To save it anyway, save again.');
  }

  async #save() {
    if (this.task) return;
    const [value, text] = [this.#edited(), this.text];
    this.failure = this.#check(value);
    if (this.failure) return;
    this.task = new Task(t('Save'), { isWatched: () => this.data.value !== undefined && !this.isClosed });
    const isSaved = await this.task.run(async () => {
      const revision = await changeIf(this.key, this.modRevision, putOperation(this.key, value, { ignore_lease: this.modRevision !== '0' }));
      await this.data.refresh();
      if (revision === false) throw new Error(t('Not saved, because the key was changed in the meantime.'));
      Object.assign(this, { modRevision: revision, begun: text });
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
    if (modRevision === this.modRevision || this.task) return null;
    const who = versions[0]?.user;
    const keepMine = () => {
      Object.assign(this, { modRevision, failure: '' });
      focusOn('textarea.value');
    };
    return h('div', { class: 'notice conflict' },
      h('p', { role: 'alert' }, icon('warning'), h('span', {}, !theirs ? t('This key was deleted while you were editing.')
        : who ? t('{who} changed this key while you were editing.', { who }) : t('This key was changed while you were editing.'))),
      theirs && h('details', { open: true }, h('summary', {}, t('From their value to yours')), this.#difference(theirs.value, this.text)),
      h('div', { class: 'editor-actions' },
        button(theirs ? t('Use theirs') : t('Leave it deleted'), this.close), button(t('Keep editing mine'), keepMine)));
  }

  render() {
    return h('div', { key: 'editor', class: 'key-body', on: { keydown: (event) => this.#onKey(event) } },
      this.data.value && this.#conflict(),
      h('textarea', { class: 'value', rows: this.rows, 'aria-label': t('Value'), ...VERBATIM, ...bound(this, 'text') }),
      this.failure && h('p', { class: 'problem', role: 'alert' }, this.failure),
      h('div', { class: 'editor-actions' },
        !this.isText && h('span', { class: 'soft' }, t('Bytes in hexadecimal.')),
        this.isJson && button(t('Format'), () => this.#format(), { kind: 'quiet' }),
        h('span', { class: 'spacer' }),
        button(t('Cancel'), () => this.#cancel()),
        button(t('Save'), () => this.#save(), { kind: 'primary', title: 'Ctrl+Enter', 'aria-disabled': this.task && 'true' })));
  }
}
