// The keys as a tree. A level is loaded when opened, a page at a time.

import { call, fromBase64, toBase64 } from './api.js';
import { fill, h, icon, keyName } from './dom.js';
import { number } from './format.js';
import { isSerializable, live } from './live.js';
import { counted, t } from './text.js';

const PAGE = 200; // later pages grow with the level, so that a long level needs few requests
const MAX_PAGE = 1000;
const RELOAD_MS = 1000;

export class KeyTree {
  /** `open(name, isPrefix)` is called for the selected item. */
  constructor(open) {
    this.open = open;
    this.root = { name: '', isPrefix: true, keys: 0, isOpen: true, level: 0, entries: null, next: '' };
    this.rows = new Map(); // elements by name and kind
    this.shown = []; // nodes in display order
    this.active = null; // the name of the row with the keyboard focus
    this.chosen = null;
    this.element = h('div', {
      class: 'tree', role: 'tree', 'aria-label': t('Keys'), on: { keydown: (event) => this.onKey(event) },
    });
    this.onChanges = ({ detail }) => this.mark(detail);
    live.addEventListener('changes', this.onChanges);
  }

  end() {
    live.removeEventListener('changes', this.onChanges);
    clearTimeout(this.reloading);
  }

  /** Loads a level's next entries, one request at a time. */
  load(node, limit = PAGE) {
    node.loading ??= this.loadNext(node, limit).finally(() => (node.loading = null));
    return node.loading;
  }

  async loadNext(node, limit) {
    const answer = await call('console/level', {
      serializable: isSerializable(),
      prefix: toBase64(node.name), from: toBase64(node.next), limit: String(limit),
    });
    const entries = (answer.entries ?? []).map((entry) => ({
      name: fromBase64(entry.name),
      isPrefix: entry.is_prefix ?? false,
      keys: Number(entry.keys ?? 0),
      revision: Number(entry.mod_revision ?? 0),
      parent: node,
      level: node.level + 1,
      isOpen: false,
      entries: null,
      next: '',
    }));
    node.entries = [...(node.entries ?? []), ...entries];
    node.next = fromBase64(answer.next);
    node.keys = Number(answer.keys ?? 0);
  }

  async begin() {
    await this.load(this.root);
    // Expand a prefix that all keys share, such as "/registry/".
    for (let node = this.root; node.entries?.length === 1 && node.entries[0].isPrefix;) {
      [node] = node.entries;
      if (node.entries === null) await this.load(node);
      node.isOpen = true;
    }
    this.render();
  }

  /** Reloads the levels, and keeps expanded nodes expanded. */
  async reload(node = this.root) {
    const before = new Map((node.entries ?? []).filter((entry) => entry.isOpen).map((entry) => [entry.name, entry]));
    const fresh = { ...node, entries: null, next: '', loading: null };
    await this.load(fresh, Math.min(MAX_PAGE, Math.max(PAGE, node.entries?.length ?? 0)));
    for (const entry of fresh.entries) {
      const old = entry.isPrefix && before.get(entry.name);
      if (!old) continue;
      Object.assign(entry, { isOpen: true, entries: old.entries, next: old.next });
      await this.reload(entry);
    }
    fresh.entries.forEach((entry) => (entry.parent = node));
    Object.assign(node, { entries: fresh.entries, next: fresh.next, keys: fresh.keys });
    if (node === this.root) this.render();
  }

  async toggle(node, isOpen = !node.isOpen) {
    node.isOpen = isOpen;
    if (isOpen && node.entries === null) await this.load(node);
    this.render();
  }

  /** Expands the path to a key, and selects the key. */
  async reveal(name) {
    this.chosen = name;
    let node = this.root;
    while (node) {
      if (node.entries === null) await this.load(node);
      node.isOpen = true;
      node = node.entries.find((entry) => entry.isPrefix && name.startsWith(entry.name));
    }
    this.active = name;
    this.render();
    this.rows.get(`k${name}`)?.scrollIntoView({ block: 'nearest' });
  }

  choose(node) {
    this.active = node.name;
    this.chosen = node.name;
    this.open(node.name, node.isPrefix);
  }

  render() {
    this.shown = [];
    const visit = (node) => {
      for (const entry of node.entries ?? []) {
        this.shown.push(entry);
        if (entry.isOpen) visit(entry);
      }
      if (node.next) this.shown.push({ isMore: true, parent: node, level: node.level + 1, name: `${node.name}\0more` });
    };
    visit(this.root);
    const hadFocus = this.element.contains(document.activeElement);
    if (!this.shown.some((node) => node.name === this.active)) this.active = this.shown[0]?.name ?? null;
    const rows = new Map();
    for (const node of this.shown) {
      const key = `${node.isMore ? 'm' : node.isPrefix ? 'p' : 'k'}${node.name}`;
      rows.set(key, this.row(node, this.rows.get(key)));
    }
    this.rows = rows;
    fill(this.element, ...rows.values());
    if (hadFocus) this.element.querySelector('[tabindex="0"]')?.focus({ preventScroll: true });
  }

  row(node, known) {
    const state = `${node.level}/${node.keys}/${node.isOpen}/${node.parent.name.length}`;
    const row = known?.dataset.state === state ? known : this.newRow(node);
    row.dataset.state = state;
    row.node = node;
    row.tabIndex = node.name === this.active ? 0 : -1;
    row.setAttribute('aria-selected', String(!node.isMore && node.name === this.chosen));
    return row;
  }

  newRow(node) {
    const options = { class: 'row', role: 'treeitem', 'aria-level': node.level, vars: { level: node.level - 1 } };
    const onClick = () => this.act(row.node);
    let row = null;
    if (node.isMore) {
      const left = node.parent.keys;
      row = h('div', { ...options, class: 'row more', on: { click: onClick } },
        h('span', {}, t('Show more'), h('span', { class: 'count' }, ` ${counted(left, '{n} key in all', '{n} keys in all')}`)));
      return row;
    }
    const name = node.name.slice(node.parent.name.length);
    row = h('div', {
      ...options, 'aria-expanded': node.isPrefix ? String(node.isOpen) : null, on: { click: onClick },
    },
      node.isPrefix ? icon('chevron') : h('span', { class: 'leaf' }),
      name === '' ? h('span', { class: 'key-name soft' }, t('(key with exactly this name)')) : keyName(name),
      node.isPrefix && h('span', { class: 'count', title: counted(node.keys, '{n} key', '{n} keys') }, number(node.keys)));
    return row;
  }

  async act(node) {
    this.active = node.name;
    if (node.isMore) {
      const known = node.parent.entries.length;
      await this.load(node.parent, Math.min(MAX_PAGE, Math.max(PAGE, known)));
      this.active = node.parent.entries[known]?.name;
      return this.render();
    }
    if (node.isPrefix) await this.toggle(node);
    this.choose(node);
    this.render();
    return undefined;
  }

  async onKey(event) {
    const at = this.shown.findIndex((node) => node.name === this.active);
    const node = this.shown[at];
    if (!node || event.ctrlKey || event.metaKey || event.altKey) return;
    const go = (to) => {
      if (to === undefined) return;
      this.active = to.name;
      this.render();
      this.element.querySelector('[tabindex="0"]')?.focus();
    };
    const actions = {
      ArrowDown: () => go(this.shown[at + 1]),
      ArrowUp: () => go(this.shown[at - 1]),
      Home: () => go(this.shown[0]),
      End: () => go(this.shown.at(-1)),
      ArrowRight: () => (node.isPrefix && !node.isOpen ? this.toggle(node, true) : go(this.shown[at + 1])),
      ArrowLeft: () => (node.isOpen ? this.toggle(node, false) : node.parent !== this.root && go(node.parent)),
      Enter: () => this.act(node),
      ' ': () => this.act(node),
    };
    if (!actions[event.key]) return;
    event.preventDefault();
    await actions[event.key]();
  }

  /** Shows for a moment where something changed, and brings names and counts up to date. */
  mark({ changes, more, isFirst }) {
    if (isFirst || this.root.entries === null) return;
    const marked = new Set();
    for (const { key } of changes) {
      let node = this.root;
      while (node?.isOpen) {
        const next = node.entries?.find((entry) => (entry.isPrefix ? key.startsWith(entry.name) : entry.name === key));
        if (!next) break;
        node = next;
      }
      if (node !== this.root) marked.add(`${node.isPrefix ? 'p' : 'k'}${node.name}`);
    }
    const flash = () => marked.forEach((key) => {
      const row = this.rows.get(key);
      row?.classList.remove('changed');
      requestAnimationFrame(() => row?.classList.add('changed'));
    });
    flash();
    if (!more && !changes.some((change) => change.created || change.deleted)) return;
    clearTimeout(this.reloading);
    this.reloading = setTimeout(() => this.reload().then(flash, () => {}), RELOAD_MS);
  }
}
