// Leases, with their expiry times and keys.

import { call, fromBase64 } from './api.js';
import { button, commandLine, copy, explain, fill, h, iconButton, keyName, nothing, openDialog, toast, submitButton, table } from './dom.js';
import { duration, hexId, number } from './format.js';
import { address } from './keys.js';
import { counted, t } from './text.js';

const PAGE = 50;
const REFRESH_MS = 5000;
const SHOWN_KEYS = 3;

export class Leases {
  constructor() {
    this.wanted = PAGE;
    this.summary = h('p', { class: 'soft' });
    this.body = h('section', {});
    this.element = h('div', { class: 'page' }, h('header', {}, h('div', {}, h('h1', {}, t('Leases')), this.summary)), this.body);
    this.refresh();
    this.timer = setInterval(() => !document.hidden && !document.querySelector('dialog[open]') && this.refresh(), REFRESH_MS);
  }

  end() {
    clearInterval(this.timer);
    this.hasEnded = true;
  }

  async refresh() {
    try {
      const ids = ((await call('lease/leases')).leases ?? []).map(({ ID }) => ID);
      const details = await Promise.all(ids.slice(0, this.wanted).map((ID) =>
        call('lease/timetolive', { ID, keys: true }).catch(() => null)));
      if (!this.hasEnded) this.render(ids, details.filter((lease) => lease && Number(lease.TTL) >= 0));
    } catch (error) {
      fill(this.body, nothing(t('Leases cannot be shown'), explain(error)));
    }
  }

  render(ids, leases) {
    this.summary.textContent = t('If a lease is not renewed in time, its keys are deleted.');
    if (ids.length === 0) {
      fill(this.body, nothing(t('There are no leases'), t('Services create leases when they hold locks or register themselves.')));
      return;
    }
    const row = (lease) => {
      const keys = (lease.keys ?? []).map(fromBase64);
      const left = Number(lease.TTL ?? 0);
      const share = Math.min(1, left / Math.max(1, Number(lease.grantedTTL)));
      return h('tr', {},
        h('td', {}, h('code', {}, hexId(lease.ID)), iconButton('copy', t('Copy'), () => copy(hexId(lease.ID)))),
        h('td', { 'data-label': t('Expires in') }, h('span', { class: 'remaining' }, duration(left),
          h('span', { class: 'meter', vars: { share } }), h('span', { class: 'soft' }, t('of {time}', { time: duration(Number(lease.grantedTTL)) })))),
        h('td', { 'data-label': t('Keys'), class: 'lease-keys' }, keys.length === 0 ? h('span', { class: 'soft' }, t('none')) : h('div', {},
          keys.slice(0, SHOWN_KEYS).map((key) => h('a', { href: address(key) }, keyName(key))),
          keys.length > SHOWN_KEYS && h('span', { class: 'soft' }, counted(keys.length - SHOWN_KEYS, 'and {n} more', 'and {n} more')))),
        h('td', { class: 'end' }, button(t('Revoke'), () => this.revoke(lease.ID, keys), { kind: 'quiet danger-text' })));
    };
    fill(this.body,
      table([t('Lease'), t('Expires in'), t('Keys'), ''], leases.map(row)),
      ids.length > this.wanted && h('p', { class: 'soft' }, t('{shown} of {all} leases.', { shown: number(leases.length), all: number(ids.length) }), ' ',
        button(t('Show more'), () => {
          this.wanted += PAGE;
          this.refresh();
        }, { kind: 'quiet' })) || '');
  }

  revoke(id, keys) {
    openDialog(t('Revoke this lease?'), [
      h('p', {}, keys.length > 0 ? counted(keys.length, '{n} key will be deleted with it:', '{n} keys will be deleted with it:') : t('It has no keys.')),
      h('ul', { class: 'examples' }, keys.slice(0, 5).map((key) => h('li', {}, keyName(key)))),
      commandLine(`kvorumctl lease revoke ${hexId(id)}`),
    ], {
      actions: [submitButton(t('Revoke'), { danger: true })],
      submit: async () => {
        await call('lease/revoke', { ID: id });
        toast(t('The lease was revoked.'));
        await this.refresh();
      },
    });
  }
}
