// The command palette, which searches views, keys and actions.

import { call, fromBase64, fromText, toBase64 } from './api.js';
import { fill, h, icon, keyName } from './dom.js';
import { address } from './keys.js';
import { isSerializable } from './live.js';
import { t } from './text.js';

const FOUND = 8;
const TYPING_MS = 120;

export function openPalette(views, commands) {
  const fixed = [
    ...Object.entries(views).map(([name, [label]]) => ({ name, label, run: () => (location.hash = `#/${name}/`) })),
    ...commands.map(([name, label, run]) => ({ name, label, run })),
  ];
  let items = [];
  let at = 0;
  let typing = 0;
  let searching = null;

  const list = h('ul', { role: 'listbox', id: 'palette-list', 'aria-label': t('Go to…') });
  const input = h('input', {
    type: 'text', placeholder: t('A view, a key or a command'), 'aria-label': t('Go to…'), role: 'combobox',
    'aria-expanded': 'true', 'aria-controls': 'palette-list', autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off',
    on: { input: () => update(), keydown: (event) => onKey(event) },
  });
  const dialog = h('dialog', { class: 'palette', 'aria-label': t('Go to…') }, h('div', { class: 'search' }, icon('search'), input), list);

  const run = (item) => {
    dialog.close();
    item.run();
  };

  const render = () => {
    at = Math.max(0, Math.min(at, items.length - 1));
    fill(list, ...items.map((item, i) => h('li', {
      role: 'option', id: `palette-${i}`, 'aria-selected': String(i === at),
      on: { click: () => run(item), pointermove: () => i !== at && ((at = i), render()) },
    }, icon(item.name), item.key === undefined ? h('span', {}, item.label) : keyName(item.key))));
    input.setAttribute('aria-activedescendant', items.length > 0 ? `palette-${at}` : '');
    list.children[at]?.scrollIntoView({ block: 'nearest' });
  };

  const update = () => {
    const text = input.value.trim().toLowerCase();
    items = fixed.filter(({ label, name }) => label.toLowerCase().includes(text) || name.includes(text));
    at = 0;
    render();
    clearTimeout(typing);
    searching?.abort();
    if (text === '') return;
    typing = setTimeout(async () => {
      searching = new AbortController();
      try {
        const answer = await call('console/search', { serializable: isSerializable(), text: toBase64(fromText(input.value.trim())), limit: String(FOUND) }, { signal: searching.signal });
        const keys = (answer.found ?? []).map((entry) => fromBase64(entry.name));
        items.push(...keys.map((key) => ({ name: 'dot', key, run: () => (location.hash = address(key)) })));
        render();
      } catch {
        // Views can still be chosen.
      }
    }, TYPING_MS);
  };

  const onKey = (event) => {
    if (event.isComposing) return; // Enter chooses a character
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && items.length > 0) {
      event.preventDefault();
      at = (at + step + items.length) % items.length;
      render();
    }
    if (event.key === 'Enter' && items[at]) {
      event.preventDefault();
      run(items[at]);
    }
  };

  dialog.addEventListener('click', (event) => event.target === dialog && dialog.close());
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  input.focus();
  update();
}
