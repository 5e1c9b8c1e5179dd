// A small menu at a button.

import { login } from './api.js';
import { fill, h } from './dom.js';
import { icon, iconButton } from './widgets.js';

/** `items`: [icon, label, action, danger], with gaps. */
export function openMenu(anchor, items) {
  const menu = Object.assign(document.createElement('div'), { className: 'menu', role: 'menu' });
  const listeners = new AbortController();
  const close = () => {
    listeners.abort();
    menu.remove();
    anchor.setAttribute('aria-expanded', 'false');
  };
  const leave = () => {
    close();
    anchor.focus();
  };
  fill(menu, items.filter(Boolean).map(([name, label, action, danger]) => h('button', {
    type: 'button', role: 'menuitem', class: danger && 'danger-text', on: { click: () => { leave(); return action(); } },
  }, icon(name), label)));
  menu.addEventListener('keydown', (event) => {
    const entries = [...menu.children];
    const at = entries.indexOf(document.activeElement);
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) entries[(at + step + entries.length) % entries.length].focus();
    if (event.key === 'Escape' || event.key === 'Tab') leave();
    if (step || event.key === 'Escape') {
      event.preventDefault();
      event.stopPropagation();
    }
  });
  const place = anchor.getBoundingClientRect();
  document.body.append(menu);
  const top = place.bottom + 4 + menu.offsetHeight > innerHeight ? place.top - menu.offsetHeight - 4 : place.bottom + 4;
  menu.style.top = `${Math.max(8, top)}px`;
  menu.style.left = `${Math.max(8, Math.min(place.right - menu.offsetWidth, innerWidth - menu.offsetWidth - 8))}px`;
  anchor.setAttribute('aria-expanded', 'true');
  menu.firstElementChild.focus();
  const { signal } = listeners;
  document.addEventListener('pointerdown', (event) => menu.contains(event.target) || close(), { capture: true, signal });
  login.addEventListener('cleared', close, { signal });
}

/** A button that opens the menu of `items()`. */
export const menuButton = (label, items) =>
  iconButton('more', label, ({ currentTarget }) => openMenu(currentTarget, items()), { 'aria-haspopup': 'menu' });
