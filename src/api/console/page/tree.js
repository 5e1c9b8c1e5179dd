// The keys as a tree. A level is loaded when opened, a page at a time.

import { focusOn, h, redrawNow } from './dom.js';
import { number } from './format.js';
import { Level } from './level.js';
import { live, state } from './live.js';
import { counted, t } from './text.js';
import { loaded, View } from './view.js';
import { flash, icon, keyName } from './widgets.js';

const EVERY_MS = 5000; // costs a request only if a key was created or deleted

const idOf = ({ isGap, isPrefix, name }) => `${isGap ? 'g' : isPrefix ? 'p' : 'k'}${name}`;

// The folders that were open when the user left the tree.
let left = { user: null, prefixes: [] };

export class KeyTree extends View {
  // By prefix. A prefix is open if it has a level.
  #levels = new Map(['', ...(left.user === state.session.user ? left.prefixes : [])].map((prefix) => [prefix, new Level(prefix)]));
  #wanted = []; // what the user has asked for: functions that load more
  #shown = []; // { id, entry, level, depth, row }, in display order; `row` is the last description
  #flashes = new Map(); // by id
  #active = null; // the id of the row that has the keyboard focus
  #chosen = null;
  #rendered = null;
  #onChoose;

  /** `onChoose(name, isPrefix)` is called for the selected item. */
  constructor(onChoose) {
    super();
    this.#onChoose = onChoose;
    this.data = this.source((signal, previous) => this.#load(signal, previous === undefined), { everyMs: EVERY_MS });
    const onChanges = ({ detail }) => this.#onChanges(detail);
    live.addEventListener('changes', onChanges);
    this.own({ end: () => live.removeEventListener('changes', onChanges) });
  }

  end() {
    super.end();
    left = { user: state.session.user, prefixes: [...this.#levels.keys()] };
  }

  /** Expands the path to a key or prefix, and selects that item. */
  async reveal(name, isPrefix) {
    const id = idOf({ name, isPrefix });
    this.#chosen = id;
    await this.#ask(async (signal) => {
      for (let level = this.#levels.get(''); level;) {
        // A key that the user has just created may not have been reported yet.
        if (!level.find(name)) level.invalidate(name);
        await level.refresh(signal);
        if (level.find(name)?.isGap) await level.loadMore(level.groupOf(name), signal);
        const entry = level.find(name);
        level = entry?.isPrefix ? await this.#open(entry.name, signal) : null;
        if (entry?.name === name) break;
      }
      this.#active = id;
    });
    redrawNow();
    if (this.#chosen === id) document.querySelector('.row[aria-selected=true]')?.scrollIntoView({ block: 'nearest' });
  }

  /** All loads run in the source, one at a time, so that a refresh and a click cannot undo each other. */
  #ask(load) {
    this.#wanted.push(load);
    return this.data.refresh();
  }

  async #open(prefix, signal) {
    if (!this.#levels.has(prefix)) this.#levels.set(prefix, new Level(prefix));
    const level = this.#levels.get(prefix);
    if (level.keys === null) await level.loadMore(prefix, signal);
    return level;
  }

  async #load(signal, isFirst) {
    let level = await this.#open('', signal);
    // Expand a prefix that all keys share, such as "/registry/".
    while (isFirst && level.entries.length === 1 && level.entries[0].isPrefix) level = await this.#open(level.entries[0].name, signal);
    while (this.#wanted.length > 0) {
      await this.#wanted[0](signal);
      this.#wanted.shift();
    }
    await this.#refresh('', signal);
    this.#layOut();
    return true;
  }

  async #refresh(prefix, signal) {
    const level = await this.#open(prefix, signal);
    const wereOpen = level.entries.filter((entry) => this.#isOpen(entry)).map(({ name }) => name);
    await level.refresh(signal);
    // A prefix is as long as its keys have in common, so "a/b/" becomes "a/" with a new key "a/c". Both are the same folder.
    const groups = new Set(wereOpen.filter((name) => this.#levels.has(name)).map((name) => level.groupOf(name)));
    for (const entry of level.entries.filter(({ isPrefix }) => isPrefix)) {
      if (this.#isOpen(entry) || (!wereOpen.includes(entry.name) && groups.has(level.groupOf(entry.name)))) await this.#refresh(entry.name, signal);
    }
  }

  #isOpen(entry) {
    return entry.isPrefix && this.#levels.has(entry.name);
  }

  #layOut() {
    const before = new Map(this.#shown.map((item) => [item.id, item]));
    const at = this.#shown.findIndex(({ id }) => id === this.#active);
    const hadFocus = document.activeElement.matches('.row');
    this.#shown = [];
    const visit = (level, depth) => level.entries.forEach((entry) => {
      const id = idOf(entry);
      this.#shown.push({ ...before.get(id), id, entry, level, depth });
      if (this.#isOpen(entry) && this.#levels.get(entry.name).keys !== null) visit(this.#levels.get(entry.name), depth + 1);
    });
    visit(this.#levels.get(''), 0);
    this.#rendered = null;
    if (this.#shown.some(({ id }) => id === this.#active)) return;
    // The row that takes the place of a vanished one inherits the focus.
    this.#active = (this.#shown[Math.max(at, 0)] ?? this.#shown.at(-1))?.id ?? null;
    if (hadFocus) focusOn('.row[tabindex="0"]', { preventScroll: true });
  }

  /** Highlights the rows where something has changed, and reloads the levels that have gained or lost a key. */
  #onChanges(changes) {
    const marked = new Set();
    for (const change of changes ?? [{ key: null, created: true }]) {
      if (change.created || change.deleted) {
        this.#levels.forEach((level, prefix) => (change.key?.startsWith(prefix) ?? true) && level.invalidate(change.key));
        this.data.soon();
      }
      if (change.key !== null) marked.add(this.#rowOf(change.key));
    }
    const flashes = new Map([...marked].map((id) => [id, (this.#flashes.get(id) ?? 0) + 1]));
    if (flashes.size > 0) [this.#flashes, this.#rendered] = [flashes, null];
  }

  /** The id of the key's row, or of the closed folder that holds the key. */
  #rowOf(key) {
    let entry = this.#levels.get('').find(key);
    while (entry && this.#isOpen(entry)) entry = this.#levels.get(entry.name).find(key);
    return idOf(entry ?? { name: key });
  }

  #toggle({ entry }) {
    if (!this.#isOpen(entry)) {
      this.#levels.set(entry.name, new Level(entry.name));
      this.#rendered = null;
      return this.data.refresh();
    }
    for (const prefix of this.#levels.keys()) if (prefix.startsWith(entry.name)) this.#levels.delete(prefix);
    return this.#layOut();
  }

  #act(item) {
    const { id, entry, level } = item;
    this.#active = id;
    this.#rendered = null;
    if (entry.isGap) return this.#ask((signal) => level.find(entry.name)?.isGap && level.loadMore(entry.name, signal));
    this.#chosen = id;
    this.#onChoose(entry.name, entry.isPrefix);
    return entry.isPrefix && this.#toggle(item);
  }

  #onKey(event) {
    const at = this.#shown.findIndex(({ id }) => id === this.#active);
    const item = this.#shown[at];
    if (!item || event.ctrlKey || event.metaKey || event.altKey) return undefined;
    const go = (to) => {
      if (!to) return;
      this.#active = to.id;
      this.#rendered = null;
      focusOn('.row[tabindex="0"]');
    };
    const isOpen = this.#isOpen(item.entry);
    const action = {
      ArrowDown: () => go(this.#shown[at + 1]),
      ArrowUp: () => go(this.#shown[at - 1]),
      Home: () => go(this.#shown[0]),
      End: () => go(this.#shown.at(-1)),
      ArrowRight: () => (item.entry.isPrefix && !isOpen ? this.#toggle(item) : go(this.#shown[at + 1])),
      ArrowLeft: () => (isOpen ? this.#toggle(item) : go(this.#shown.find(({ id }) => id === `p${item.level.prefix}`))),
      Enter: () => this.#act(item),
      ' ': () => this.#act(item),
    }[event.key];
    if (action) event.preventDefault();
    return action?.();
  }

  /** Reuses the description of an unchanged row, so that thousands of rows cost little. */
  #row(item) {
    const { id, entry, level, depth } = item;
    const [isOpen, isActive, isChosen, flashes] = [this.#isOpen(entry), id === this.#active, id === this.#chosen, this.#flashes.get(id)];
    const look = `${depth} ${level.prefix.length} ${entry.isGap ? level.keys : entry.keys} ${isOpen} ${isActive} ${isChosen} ${flashes}`;
    if (item.look === look) return item.row;
    const name = entry.name.slice(level.prefix.length);
    item.look = look;
    item.row = h('div', {
      key: id, class: ['row', entry.isGap && 'more', flash(flashes)], role: 'treeitem', tabindex: isActive ? 0 : -1, vars: { level: depth },
      'aria-level': depth + 1, 'aria-selected': String(isChosen), 'aria-expanded': entry.isPrefix && String(isOpen),
      on: { click: () => this.#act(this.#shown.find((each) => each.id === id)) },
    }, entry.isGap ? h('span', {}, t('Show more'), h('span', { class: 'count' }, ` ${counted(level.keys, '{n} key in all', '{n} keys in all')}`)) : [
      entry.isPrefix && icon('chevron'),
      name === '' ? h('span', { class: 'key-name soft' }, t('(key with exactly this name)')) : keyName(name),
      entry.isPrefix && h('span', { class: 'count', title: counted(entry.keys, '{n} key', '{n} keys') }, number(entry.keys)),
    ]);
    return item.row;
  }

  render() {
    return loaded(this.data, () => {
      this.#rendered ??= h('div', { class: 'tree', role: 'tree', 'aria-label': t('Keys'), on: { keydown: (event) => this.#onKey(event) } },
        this.#shown.map((item) => this.#row(item)));
      return this.#rendered;
    }, t('The keys cannot be shown'));
  }
}
