// Finds keys by a part of their names, among the current keys and among the deleted ones.

import { address } from './address.js';
import { fromBase64, toBase64 } from './api.js';
import { ChangeLog } from './change_log.js';
import { focusOn, h, memo, redraw, redrawNow } from './dom.js';
import { number } from './format.js';
import { query } from './live.js';
import { counted, t } from './text.js';
import { loaded, View } from './view.js';
import { bound, button, foundName, icon, parseName, VERBATIM } from './widgets.js';

const FOUND = 200;
const FOUND_DELETED = 20;
const TYPING_MS = 150;

/** Like the server, ignores the case of Latin letters only. */
const folded = (binary) => binary.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());

/** A field for `owner.text`. Escape empties the field, and the down arrow calls `onDown`. */
export function searchField(owner, label, onInput, onDown = null) {
  const keydown = (event) => {
    if (event.isComposing) return;
    if (event.key === 'Escape' && owner.text !== '') {
      event.preventDefault();
      owner.text = '';
      onInput();
    } else if (event.key === 'ArrowDown' && onDown) {
      event.preventDefault();
      onDown();
    }
  };
  return h('div', { class: 'search' }, icon('search'),
    h('input', { type: 'search', id: 'search', placeholder: label, 'aria-label': label, ...VERBATIM, ...bound(owner, 'text', { input: onInput, keydown }) }),
    h('kbd', { 'aria-hidden': 'true' }, '/'));
}

function moveInList(event) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const links = [...event.currentTarget.querySelectorAll('a')];
  const to = links[links.indexOf(document.activeElement) + step];
  if (to) to.focus();
  else if (step < 0) focusOn('#search');
}

/** The keys that contain `text` and are still deleted, the latest first. Keys with the text in a folder's name are listed as that folder. */
function findDeleted(lines, text) {
  const found = new Map();
  const seen = new Set();
  for (const { createdKeys, deletedKeys } of lines) {
    createdKeys.forEach((key) => seen.add(key));
    for (const key of deletedKeys) {
      const at = folded(key).indexOf(text);
      if (at < 0 || seen.has(key)) continue;
      seen.add(key);
      const name = key.slice(0, key.indexOf('/', at + text.length - 1) + 1) || key;
      found.set(name, (found.get(name) ?? 0) + 1);
    }
  }
  return [...found];
}

export class Search extends View {
  text = '';
  wanted = FOUND;
  searched = 0;
  log = new ChangeLog('');
  deleted = memo(findDeleted);
  keys = this.source((signal) => this.load(signal), {
    isCostly: true,
    follows: (change) => this.isActive && (change.created || change.deleted) && folded(change.key).includes(this.needle),
  });
  history = this.source((signal, previous) => (this.isActive ? this.log.load(signal, previous) : undefined), {
    follows: (change) => this.isActive && (change.created || change.deleted) && folded(change.key).includes(this.needle),
  });

  get isActive() {
    return this.text !== '';
  }

  get needle() {
    return folded(parseName(this.text));
  }

  field(onDown) {
    return searchField(this, t('Find in names'), () => {
      Object.assign(this, { wanted: FOUND, searched: 0 });
      this.keys.reset(TYPING_MS);
      if (this.isActive && this.history.value) this.history.soon();
      else this.history.reset(TYPING_MS);
      if (this.isActive) return;
      redrawNow();
      document.querySelector('.row[aria-selected=true]')?.scrollIntoView({ block: 'nearest' });
    }, onDown);
  }

  /** Searches page by page until there are enough results. */
  async load(signal) {
    if (!this.isActive) return undefined;
    const text = toBase64(this.needle);
    const result = { found: [], searched: 0 };
    do {
      const answer = await query('console/search', { text, from: result.next, limit: String(this.wanted - result.found.length) }, signal);
      result.found.push(...(answer.found ?? []).map(({ name }) => fromBase64(name)));
      result.searched += Number(answer.searched ?? 0);
      result.next = answer.next;
      this.searched = result.searched;
      redraw();
    } while (result.next && result.found.length < this.wanted);
    return result;
  }

  renderKeys({ found, searched, next }) {
    const findMore = () => {
      this.wanted += FOUND;
      return this.keys.refresh();
    };
    return [
      h('p', { class: 'soft search-status', role: 'status' }, found.length > 0
        ? t('{found} found in {searched} keys', { found: number(found.length), searched: number(searched) })
        : t('None of the {searched} keys has this in its name.', { searched: number(searched) })),
      h('ul', { class: 'found' }, found.map((key) => h('li', { key }, h('a', { href: address(key) }, foundName(key, this.text))))),
      next && button(t('Continue searching'), findMore),
    ];
  }

  renderDeleted(log) {
    const found = this.deleted(log.lines, this.needle);
    const lookBack = () => {
      this.log.steps = log.steps + 1;
      return this.history.refresh();
    };
    return [
      found.length > 0 && h('p', { class: 'soft search-status' }, t('Deleted')),
      h('ul', { class: 'found deleted' }, found.slice(0, FOUND_DELETED).map(([name, count]) => h('li', { key: name }, h('a', { href: address(name, name.endsWith('/')) },
        foundName(name, this.text), name.endsWith('/') && h('span', { class: 'count' }, ` ${counted(count, '{n} key', '{n} keys')}`))))),
      found.length > FOUND_DELETED && h('p', { class: 'soft search-status' }, t('and {n} more', { n: number(found.length - FOUND_DELETED) })),
      log.hasOlder && button(t('Search deletions before revision {n}', { n: number(log.from) }), lookBack, { kind: 'quiet' }),
    ];
  }

  render() {
    const isSearching = this.keys.value === undefined && !this.keys.error;
    return h('div', { class: 'results', on: { keydown: moveInList } },
      isSearching ? h('p', { class: 'soft search-status' }, t('Searching…'), this.searched > 0 && ` ${number(this.searched)}`)
        : loaded(this.keys, (result) => this.renderKeys(result)),
      !isSearching && loaded(this.history, (log) => this.renderDeleted(log), t('Deleted keys cannot be shown')));
  }
}
