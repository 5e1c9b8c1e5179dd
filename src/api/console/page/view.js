// What all views have in common.

import { Source } from './data.js';
import { h } from './dom.js';
import { explain } from './messages.js';
import { t } from './text.js';
import { nothing } from './widgets.js';

let lastId = 0;

/** A part of the page. A subclass has `render()`, and gets its data from `source()`. */
export class View {
  /** A `key` for the view's element, so that no other view inherits the scroll position or the focus. */
  id = (lastId += 1);

  #owned = [];

  /** Ends `part` together with this view. */
  own(part) {
    this.#owned.push(part);
    return part;
  }

  source(load, options) {
    return this.own(new Source(load, options));
  }

  /** Whether leaving would lose typed text. If so, `draft()` returns that text, for `resume(draft)` of a later view. */
  hasEdits() {
    return false;
  }

  end() {
    this.#owned.forEach((part) => part.end());
  }
}

/** Returns `render(value)`, or a placeholder while the source has no value. */
export function loaded(source, render, failure = t('This cannot be shown')) {
  if (source.value !== undefined) return render(source.value);
  return source.error ? nothing(failure, explain(source.error)) : h('p', { class: 'soft loading' }, t('Loading…'));
}

/** A view with a heading. `head` follows the heading, and `actions` are buttons. */
export const page = (title, { head = null, actions = null }, ...content) => h('div', { class: 'page' },
  h('header', {}, h('div', {}, h('h1', {}, title), head), actions && h('div', { class: 'actions' }, actions)), content);
