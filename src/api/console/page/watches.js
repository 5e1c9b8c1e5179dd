// Watches: live changes below a prefix, and this member's watchers.

import { call, fromBase64, fromText, rangeOf, watch } from './api.js';
import { button, explain, fill, h, keyName, nothing, table, visibleText } from './dom.js';
import { number } from './format.js';
import { address } from './keys.js';
import { state } from './live.js';
import { counted, t } from './text.js';
import { preview } from './values.js';

const KEPT = 200;
const REFRESH_MS = 5000;
const SHOWN_RANGES = 5;

/** A range in words: "app/…" for a prefix. */
export function rangeText(range) {
  const key = fromBase64(range.key);
  const end = fromBase64(range.range_end);
  if (end === '') return keyName(key);
  if (end === '\0') return key === '' || key === '\0' ? t('all keys') : [keyName(key), ' ', t('and all keys after it')];
  const next = key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) + 1);
  return end === next ? [keyName(key), '…'] : [keyName(key), ' – ', keyName(end)];
}

export class Watches {
  constructor() {
    this.name = h('input', { 'aria-label': t('Key or prefix'), placeholder: t('Prefix (empty: all keys)'), autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off' });
    this.toggle = button(t('Watch'), () => this.startOrStop(), { kind: 'primary' });
    this.events = h('ol', { class: 'events' });
    this.status = h('p', { class: 'soft', role: 'status' }, t('Changes appear here immediately.'));
    this.watchers = h('div', {});
    const form = h('form', { class: 'watch-form', on: { submit: (event) => { event.preventDefault(); this.startOrStop(); } } }, this.name, this.toggle);
    this.element = h('div', { class: 'page' }, h('header', {}, h('h1', {}, t('Watches'))),
      h('section', {}, h('h2', {}, t('Watch keys')), form, this.status, this.events),
      state.session.administrator && h('section', {}, h('h2', {}, t('Clients that watch keys on {name}', { name: state.session.member_name })), this.watchers));
    if (state.session.administrator) {
      this.refresh();
      this.timer = setInterval(() => !document.hidden && this.refresh(), REFRESH_MS);
    }
  }

  end() {
    this.stop?.();
    clearInterval(this.timer);
  }

  startOrStop() {
    if (this.stop) {
      this.stop();
      this.showStopped(t('Stopped.'));
      return;
    }
    const prefix = fromText(this.name.value);
    // A user who may not read all keys watches the readable ranges.
    const readable = state.session.readable ?? [];
    const ranges = prefix === '' && readable.length > 0 ? readable : [rangeOf(prefix)];
    let seen = 0;
    const onResponse = (response) => {
      for (const event of response.events ?? []) {
        seen += 1;
        this.events.prepend(this.line(event));
      }
      while (this.events.childElementCount > KEPT) this.events.lastChild.remove();
      this.status.textContent = seen === 0 ? t('Watching. Nothing has changed yet.') : counted(seen, '{n} change', '{n} changes');
    };
    const stops = ranges.map((range) => watch(range, onResponse, (reason) => {
      this.stop?.();
      this.showStopped(t('The watch has ended: {reason}.', { reason }));
    }));
    this.stop = () => stops.forEach((each) => each());
    fill(this.events);
    this.status.textContent = t('Watching. Nothing has changed yet.');
    this.toggle.lastChild.textContent = t('Stop');
    this.toggle.classList.remove('primary');
  }

  showStopped(text) {
    this.stop = null;
    this.status.textContent = text;
    this.toggle.lastChild.textContent = t('Watch');
    this.toggle.classList.add('primary');
  }

  line({ type, kv }) {
    const key = fromBase64(kv.key);
    const isDeletion = type === 'DELETE';
    const isNew = !isDeletion && kv.create_revision === kv.mod_revision;
    return h('li', { class: 'changed' }, h('a', { href: address(key) },
      h('span', { class: ['verb', isDeletion ? 'bad' : isNew && 'good'] }, isDeletion ? t('deleted') : isNew ? t('created') : t('changed')),
      keyName(key),
      h('span', { class: 'preview' }, isDeletion ? '' : visibleText(preview(fromBase64(kv.value)))),
      h('span', { class: 'revision' }, number(kv.mod_revision))));
  }

  async refresh() {
    try {
      const answer = await call('console/watchers');
      const streams = answer.streams ?? [];
      if (streams.length === 0) {
        fill(this.watchers, nothing(t('No client watches keys on this member'), ''));
        return;
      }
      fill(this.watchers,
        table([t('Client'), t('User'), t('Keys')], streams.map(streamRow)),
        Number(answer.all_streams) > streams.length && h('p', { class: 'soft' }, t('{shown} of {all} clients.', { shown: number(streams.length), all: number(answer.all_streams) })) || '');
    } catch (error) {
      fill(this.watchers, nothing(t('This cannot be shown'), explain(error)));
    }
  }
}

const streamRow = (stream) => h('tr', {},
  h('td', {}, h('code', {}, stream.address)),
  h('td', { 'data-label': t('User') }, stream.user || h('span', { class: 'soft' }, '–')),
  h('td', { 'data-label': t('Keys'), class: 'lease-keys' }, h('div', {},
    (stream.ranges ?? []).slice(0, SHOWN_RANGES).map((range) => h('span', {}, rangeText(range))),
    Number(stream.watchers ?? 0) > SHOWN_RANGES && h('span', { class: 'soft' }, counted(Number(stream.watchers) - SHOWN_RANGES, 'and {n} more', 'and {n} more')))));
