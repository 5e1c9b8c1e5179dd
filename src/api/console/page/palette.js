// The command palette, which searches views, keys and actions.

import { goTo } from './address.js';
import { fromBase64, toBase64 } from './api.js';
import { Source } from './data.js';
import { openModal } from './dialog.js';
import { h, redrawNow } from './dom.js';
import { query } from './live.js';
import { explain } from './messages.js';
import { moveTo } from './place.js';
import { t } from './text.js';
import { bound, icon, keyName, parseName, VERBATIM } from './widgets.js';

const FOUND = 8;
const TYPING_MS = 120;

async function findKeys(text, signal) {
  if (text === '') return [];
  const { found = [] } = await query('console/search', { text: toBase64(parseName(text)), limit: String(FOUND) }, signal);
  return found.map(({ name }) => fromBase64(name)).map((key) => ({ name: 'dot', label: keyName(key), run: () => goTo(key) }));
}

export function openPalette(views, commands) {
  const fixed = [
    ...Object.entries(views).map(([name, [label]]) => ({ name, label, run: () => moveTo(`#/${name}/`) })),
    ...commands.map(([name, label, run]) => ({ name, label, run })),
  ];
  const values = { text: '' };
  const keys = new Source((signal) => findKeys(values.text.trim(), signal), { isFixed: true });
  let at = 0;

  const items = () => {
    const text = values.text.trim().toLowerCase();
    return [...fixed.filter(({ label, name }) => label.toLowerCase().includes(text) || name.includes(text)), ...(keys.value ?? [])];
  };

  const run = (item) => {
    close();
    item.run();
  };

  const input = () => {
    at = 0;
    keys.reset(TYPING_MS);
  };

  const keydown = (event) => {
    const all = items();
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.isComposing || all.length === 0 || (!step && event.key !== 'Enter')) return; // while composing, Enter chooses a character
    event.preventDefault();
    if (!step) {
      run(all[at]);
      return;
    }
    at = (at + step + all.length) % all.length;
    redrawNow();
    document.getElementById(`palette-${at}`).scrollIntoView({ block: 'nearest' });
  };

  const render = () => [
    h('div', { class: 'search' }, icon('search'), h('input', {
      type: 'text', placeholder: t('A view, a key or a command'), 'aria-label': t('Go to…'), role: 'combobox', 'aria-expanded': 'true',
      'aria-controls': 'palette-list', 'aria-activedescendant': items().length > 0 && `palette-${at}`, ...VERBATIM, ...bound(values, 'text', { input, keydown }),
    })),
    h('ul', { role: 'listbox', id: 'palette-list', 'aria-label': t('Go to…') }, items().map((item, i) => h('li', {
      role: 'option', id: `palette-${i}`, 'aria-selected': String(i === at), on: { click: () => run(item), pointermove: () => (at = i) },
    }, icon(item.name), h('span', {}, item.label)))),
    keys.error && h('p', { class: 'problem' }, explain(keys.error)),
  ];

  const close = openModal(render, { label: t('Go to…'), kind: 'palette', dismiss: () => close(), onClose: () => keys.end() });
}
