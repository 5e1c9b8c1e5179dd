// The keys view: the tree or search results on one side, and a key, a prefix or the overview on the other.

import { goTo, keyOf } from './address.js';
import { focusOn, h } from './dom.js';
import { KeyView } from './key.js';
import { createKey, deletePrefix } from './key_actions.js';
import { mayWrite, state } from './live.js';
import { Overview } from './overview.js';
import { PrefixView } from './prefix.js';
import { Search } from './search.js';
import { t } from './text.js';
import { KeyTree } from './tree.js';
import { View } from './view.js';
import { button, iconButton, keyName } from './widgets.js';

export class Keys extends View {
  prefix = ''; // the folder that was chosen last
  path = null;
  detail = null;
  tree = this.own(new KeyTree((name, isPrefix) => (isPrefix ? (this.prefix = name) : goTo(name))));
  search = this.own(new Search());

  end() {
    super.end();
    this.detail.end();
  }

  hasEdits() {
    return this.detail.hasEdits();
  }

  draft() {
    return this.detail.draft();
  }

  resume(draft) {
    this.detail.resume(draft);
  }

  show(path) {
    if (path === this.path) return;
    this.path = path;
    const isPrefix = path.startsWith('?');
    const name = keyOf(isPrefix ? path.slice(1) : path);
    this.detail?.end();
    this.detail = path === '' ? new Overview() : isPrefix ? new PrefixView(name) : new KeyView(name);
    if (isPrefix) this.prefix = name;
    if (name !== '') this.tree.reveal(name, isPrefix);
  }

  prefixBar() {
    const { prefix } = this;
    return prefix !== '' && h('div', { class: 'prefix-bar' }, keyName(prefix), button(t('Details'), () => goTo(prefix, true), { kind: 'quiet' }),
      mayWrite(prefix) && button(t('Delete…'), () => deletePrefix(prefix), { kind: 'quiet danger-text' }));
  }

  render() {
    const { isActive } = this.search;
    return h('div', { class: ['keys', this.path !== '' && 'has-key'] },
      h('section', { class: 'side', 'aria-label': t('Keys') },
        h('div', { class: 'side-head' },
          this.search.field(() => focusOn(isActive ? '.found a' : '.row[tabindex="0"]')),
          (state.session.writable ?? []).length > 0 && iconButton('plus', t('New key'), () => createKey(this.prefix), { id: 'new-key' })),
        isActive && this.search.render(),
        h('div', { class: 'browse', hidden: isActive }, this.tree.render(), this.prefixBar())),
      h('section', { key: this.detail.id, class: 'detail' }, this.detail.render()));
  }
}
