// The keys view: the tree or search results on one side, and a key, a prefix or the overview on the other.

import { call, fromBase64, fromText, toBase64 } from './api.js';
import { button, explain, fill, foundName, h, icon, iconButton, keyName, nothing, toastError } from './dom.js';
import { number } from './format.js';
import { KeyView } from './key.js';
import { createKey, deletePrefix } from './key_actions.js';
import { isSerializable, mayWrite, state } from './live.js';
import { Overview } from './overview.js';
import { PrefixView } from './prefix.js';
import { t } from './text.js';
import { KeyTree } from './tree.js';

const FOUND = 200;
const TYPING_MS = 150;

// In the URL, a key's plain characters appear as text, and other bytes are percent-encoded.
const isPlain = (character) => character > ' ' && character < '\x7f' && !'%?#"<>`'.includes(character);
const escaped = (character) => `%${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
export const address = (key, isPrefix = false) => `#/keys/${isPrefix ? '?' : ''}${[...key].map((each) => (isPlain(each) ? each : escaped(each))).join('')}`;
export const keyOf = (path) => path.replace(/%([0-9a-f]{2})/gi, (all, hex) => String.fromCharCode(parseInt(hex, 16)));

export class Keys {
  constructor(path) {
    this.prefix = '';
    this.tree = new KeyTree((name, isPrefix) => (isPrefix ? this.choosePrefix(name) : this.go(name)));
    this.input = h('input', {
      type: 'search', id: 'search', placeholder: t('Find in names'), 'aria-label': t('Find keys'),
      autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off',
      on: { input: () => this.searchSoon(), keydown: (event) => this.onSearchKey(event) },
    });
    this.results = h('div', { class: 'results', hidden: true });
    this.bar = h('div', { class: 'prefix-bar', hidden: true });
    this.side = h('section', { class: 'side', 'aria-label': t('Keys') },
      h('div', { class: 'side-head' },
        h('div', { class: 'search' }, icon('search'), this.input, h('kbd', { 'aria-hidden': 'true' }, '/')),
        (state.session.writable ?? []).length > 0 && iconButton('plus', t('New key'), () => this.create(), { id: 'new-key' })),
      this.results, this.tree.element, this.bar);
    this.main = h('section', { class: 'detail' });
    this.element = h('div', { class: 'keys' }, this.side, this.main);
    this.tree.begin().catch((error) => fill(this.tree.element, nothing(t('The keys cannot be shown'), explain(error))));
    this.show(path);
  }

  end() {
    this.tree.end();
    this.detail?.end();
    this.searching?.abort();
    clearTimeout(this.typing);
  }

  /** Whether something would be lost by leaving. */
  hasEdits() {
    return this.detail instanceof KeyView && this.detail.hasEdits();
  }

  go(name, isPrefix = false) {
    location.hash = address(name, isPrefix);
  }

  /** Another address within this view. That of a prefix begins with "?". */
  show(path) {
    const isPrefix = path.startsWith('?');
    const key = keyOf(isPrefix ? path.slice(1) : path);
    if (path !== '' && (isPrefix ? this.detail?.prefix : this.detail?.key) === key) return;
    this.detail?.end();
    this.element.classList.toggle('has-key', path !== '');
    const open = (name, asPrefix) => this.go(name, asPrefix);
    const leave = () => (location.hash = '#/keys/');
    if (path === '') {
      this.detail = new Overview(open);
    } else if (isPrefix) {
      this.detail = new PrefixView(key, open, leave);
      this.revealPrefix(key);
    } else {
      this.detail = new KeyView(key, open, leave);
      this.detail.refresh();
      this.tree.reveal(key).catch(() => {});
    }
    fill(this.main, this.detail.element);
    this.main.scrollTop = 0;
  }

  async revealPrefix(name) {
    this.input.value = '';
    this.search();
    await this.tree.reveal(name).catch(toastError);
    const node = this.tree.shown.find((each) => each.name === name && each.isPrefix);
    if (node && !node.isOpen) await this.tree.toggle(node);
    this.tree.element.querySelector('[tabindex="0"]')?.focus();
    this.choosePrefix(name);
  }

  choosePrefix(name) {
    this.prefix = name;
    this.bar.hidden = false;
    fill(this.bar, keyName(name), button(t('Details'), () => this.go(name, true), { kind: 'quiet' }),
      mayWrite(name) && button(t('Delete…'), () => deletePrefix(name, () => this.tree.reload()).catch(toastError), { kind: 'quiet danger-text' }));
  }

  create() {
    createKey(this.prefix, (key) => this.tree.reload().then(() => this.go(key)));
  }

  // Search.

  searchSoon() {
    clearTimeout(this.typing);
    this.typing = setTimeout(() => this.search(), TYPING_MS);
  }

  onSearchKey(event) {
    if (event.isComposing) return;
    if (event.key === 'Escape' && this.input.value !== '') {
      event.preventDefault();
      this.input.value = '';
      this.search();
    } else if (event.key === 'ArrowDown') {
      event.preventDefault();
      (this.results.hidden ? this.tree.element.querySelector('[tabindex="0"]') : this.results.querySelector('button'))?.focus();
    }
  }

  /** Searches page by page until there are enough results. */
  async search() {
    this.searching?.abort();
    const text = this.input.value;
    this.results.hidden = text === '';
    this.tree.element.hidden = text !== '';
    this.bar.hidden = text !== '' || this.prefix === '';
    if (text === '') return;
    this.searching = new AbortController();
    const { signal } = this.searching;
    const list = h('ul', { class: 'found', on: { keydown: moveInList } });
    const status = h('p', { class: 'soft search-status', role: 'status' }, t('Searching…'));
    fill(this.results, status, list);
    let from = '';
    let searched = 0;
    const find = async (most) => {
      let found = 0;
      try {
        do {
          const answer = await call('console/search', { serializable: isSerializable(), text: toBase64(fromText(text)), from: toBase64(from), limit: String(most - found) }, { signal });
          searched += Number(answer.searched ?? 0);
          from = fromBase64(answer.next);
          for (const entry of answer.found ?? []) {
            const key = fromBase64(entry.name);
            list.append(h('li', {}, h('button', { type: 'button', on: { click: () => this.go(key) } }, foundName(key, text))));
            found += 1;
          }
          status.textContent = t('{found} found in {searched} keys', { found: number(list.childElementCount), searched: number(searched) });
        } while (from !== '' && found < most);
        if (from !== '') {
          const more = button(t('Continue searching'), () => {
            more.remove();
            find(FOUND);
          });
          this.results.append(more);
        } else if (list.childElementCount === 0) {
          status.textContent = t('None of the {searched} keys has this in its name.', { searched: number(searched) });
        }
      } catch (error) {
        toastError(error);
      }
    };
    await find(FOUND);
  }
}

function moveInList(event) {
  const buttons = [...event.currentTarget.querySelectorAll('button')];
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const to = buttons[buttons.indexOf(document.activeElement) + step];
  (to ?? (step < 0 ? document.getElementById('search') : null))?.focus();
}
