// Watches: live changes below a prefix, and this member's watchers.

import { address } from './address.js';
import { call, endOf, fromBase64, login, rangeOf, Watch } from './api.js';
import { h, memo, redraw } from './dom.js';
import { number } from './format.js';
import { live, mayRead, state } from './live.js';
import { explain, toast } from './messages.js';
import { suspend } from './suspended.js';
import { counted, t } from './text.js';
import { preview } from './values.js';
import { loaded, page, View } from './view.js';
import { keyName, nothing, parseName, table, textInput, verb, visibleText, warning } from './widgets.js';

const KEPT = 200;
const EVERY_MS = 5000;
const REDRAW_MS = 100;
const SHOWN_RANGES = 5;

/** A range in words: "app/…" for a prefix. */
export function rangeText(range) {
  const key = fromBase64(range.key);
  const end = fromBase64(range.range_end);
  if (end === '') return keyName(key);
  if (end === '\0') return key === '' || key === '\0' ? t('all keys') : [keyName(key), ' ', t('and all keys after it')];
  return end === endOf(key) ? [keyName(key), '…'] : [keyName(key), ' – ', keyName(end)];
}

/** Returns { key, item }. */
function eventLine({ type, kv }, id) {
  const key = fromBase64(kv.key);
  const deleted = type === 'DELETE';
  const item = h('li', { key: id, class: 'changed' }, h('a', { href: address(key) },
    verb({ deleted, created: kv.create_revision === kv.mod_revision }), keyName(key),
    h('span', { class: 'preview' }, deleted ? '' : visibleText(preview(fromBase64(kv.value)))),
    h('span', { class: 'revision' }, number(kv.mod_revision))));
  return { key, item };
}

/** The user's watch, which continues while other views are open. */
class LiveWatch {
  prefix = '';
  watches = [];
  lines = [];
  seen = 0;
  gapUntil = 0;
  ending = t('Changes appear here immediately.');
  redrawTimer = 0;
  readable = memo((lines) => lines.filter(({ key }) => mayRead(key)).map(({ item }) => item));

  get isRunning() {
    return this.watches.length > 0;
  }

  start() {
    Object.assign(this, { lines: [], seen: 0, gapUntil: 0 });
    // A user who may not read all keys watches the readable ranges.
    const readable = state.session.readable ?? [];
    const ranges = this.prefix === '' && readable.length > 0 ? readable : [rangeOf(parseName(this.prefix))];
    this.watches = ranges.map((range) => new Watch(range, this));
  }

  /** Continues after the last change that was received. */
  reconnect() {
    this.watches.forEach((watch) => watch.reconnect());
  }

  stop(ending) {
    this.watches.forEach((watch) => watch.end());
    Object.assign(this, { watches: [], ending });
  }

  onEvents(events) {
    this.seen += events.length;
    const lines = events.slice(-KEPT).reverse().map((event, i) => eventLine(event, this.seen - i));
    this.lines = [...lines, ...this.lines].slice(0, KEPT);
    this.redrawTimer ||= setTimeout(() => {
      this.redrawTimer = 0;
      redraw();
    }, REDRAW_MS);
  }

  onGap(revision) {
    this.gapUntil = revision;
  }

  onEnd(error) {
    this.stop(t('The watch has ended: {reason}', { reason: explain(error) }));
    toast(this.ending, { bad: true });
  }

  status() {
    if (!this.isRunning) return this.ending;
    if (!state.reachable || !this.watches.every((watch) => watch.isConnected)) return t('Connecting… The watch continues where it was.');
    return this.seen === 0 ? t('Watching. Nothing has changed yet.') : counted(this.seen, '{n} change', '{n} changes');
  }
}

let watch = new LiveWatch();

export const isWatching = () => watch.isRunning;

// The connection may have died without a notice.
live.addEventListener('returned', () => watch.reconnect());
login.addEventListener('cleared', () => {
  const interrupted = watch;
  interrupted.watches.forEach((each) => each.end());
  watch = new LiveWatch();
  if (!interrupted.isRunning) return;
  suspend(() => {
    watch = interrupted;
    watch.reconnect();
  });
});

const streamRow = (stream) => h('tr', {},
  h('td', {}, h('code', {}, stream.address)),
  h('td', { 'data-label': t('User') }, stream.user ? visibleText(stream.user) : h('span', { class: 'soft' }, '–')),
  h('td', { 'data-label': t('Keys'), class: 'lease-keys wraps' }, h('div', {},
    (stream.ranges ?? []).slice(0, SHOWN_RANGES).map((range) => h('span', {}, rangeText(range))),
    Number(stream.watchers ?? 0) > SHOWN_RANGES && h('span', { class: 'soft' }, t('and {n} more', { n: number(stream.watchers - SHOWN_RANGES) })))));

function watcherList({ streams = [], all_streams: all }) {
  if (streams.length === 0) return nothing(t('No client watches keys on this member'), '');
  return [
    table([t('Client'), t('User'), t('Keys')], streams.map(streamRow)),
    Number(all) > streams.length && h('p', { class: 'soft' }, t('{shown} of {all} clients.', { shown: number(streams.length), all: number(all) })),
  ];
}

function startOrStop(event) {
  event.preventDefault();
  if (watch.isRunning) watch.stop(t('Stopped.'));
  else watch.start();
}

export class Watches extends View {
  watchers = this.source((signal) => (state.session.administrator ? call('console/watchers', {}, { signal }) : {}), { everyMs: EVERY_MS });

  render() {
    const { isRunning } = watch;
    return page(t('Watches'), {},
      h('section', {}, h('h2', {}, t('Watch keys')),
        h('form', { class: 'watch-form', on: { submit: startOrStop } },
          textInput(watch, 'prefix', { required: false, readonly: isRunning, 'aria-label': t('Key or prefix'), placeholder: t('Prefix (empty: all keys)') }),
          h('button', { type: 'submit', class: ['button', !isRunning && 'primary'] }, isRunning ? t('Stop') : t('Watch'))),
        h('p', { class: 'soft watch-status', role: 'status' }, watch.status()),
        watch.gapUntil > 0 && warning(t('Changes before revision {n} may be missing, because they were compacted during an interruption.', { n: number(watch.gapUntil) })),
        h('ol', { class: 'events' }, watch.readable(watch.lines, state.epoch))),
      state.session.administrator && h('section', {}, h('h2', {}, t('Clients that watch keys on {name}', { name: visibleText(state.session.member_name) })),
        loaded(this.watchers, watcherList)));
  }
}
