// Leases: a list with a search, and a page for each lease.

import { address, leaseAddress } from './address.js';
import { call, fromBase64, isDenied, mapLimited, now, toBase64 } from './api.js';
import { openPreviewDialog } from './dialog.js';
import { h } from './dom.js';
import { clock, exactDuration, hexId, number } from './format.js';
import { query } from './live.js';
import { toast } from './messages.js';
import { commandLine, copy } from './output.js';
import { searchField } from './search.js';
import { counted, t } from './text.js';
import { loaded, page, View } from './view.js';
import { button, definitions, iconButton, keyName, meter, nothing, paged, parseName, table } from './widgets.js';

const PAGE = 50;
const EVERY_MS = 5000;
const TYPING_MS = 200;
const SHOWN_KEYS = 3;
const FOUND_KEYS = 50;
const SEARCH_EVERY_SECONDS = 30;

/** Returns null for a lease that has ended. `keys` is null if the user may not read them all. */
async function loadLease(id, signal) {
  const ask = (keys) => call('lease/timetolive', { ID: id, keys }, { signal });
  const answer = await ask(true).catch(async (error) => {
    if (!isDenied(error)) throw error;
    return { ...await ask(false), keys: null };
  });
  const { TTL: left = 0, grantedTTL: granted = 0, keys = [] } = answer;
  return Number(left) < 0 ? null : { id, left: Number(left), endsAt: now() + Number(left), granted: Number(granted), keys: keys?.map(fromBase64).sort() ?? null };
}

/** A countdown must not reach zero between two loads, because the lease may have been renewed. */
const secondsLeft = (lease, source) => (source.isOld ? lease.left : Math.max(1, lease.endsAt - now()));

const keyLink = (key) => h('a', { key, href: address(key) }, keyName(key));

function revoke(id) {
  openPreviewDialog(t('Revoke this lease?'), (signal) => loadLease(id, signal), (lease, preview) => ({
    content: h('p', {}, h('code', {}, hexId(id))),
    effects: [lease === null && { text: t('This lease has ended') }, lease && {
      isDeletion: lease.keys?.length !== 0,
      keys: lease.keys ?? [],
      text: lease.keys === null ? t('Its keys will be deleted, including those that you may not read.')
        : lease.keys.length === 0 ? t('It has no keys.') : counted(lease.keys.length, '{n} key will be deleted with it:', '{n} keys will be deleted with it:'),
    }],
    command: `kvorumctl lease revoke ${hexId(id)}`,
    label: t('Revoke'),
    danger: true,
    submit: async () => {
      const shown = new Set(lease?.keys);
      if ((await loadLease(id))?.keys?.some((key) => !shown.has(key))) {
        preview.reset();
        throw new Error(t('Nothing was deleted, because there are new keys. Check the list again.'));
      }
      await call('lease/revoke', { ID: id });
      toast(t('The lease was revoked.'));
    },
  }));
}

/** The leases of the first keys that have `text` in their names. */
async function leasesOfKeys(text, signal) {
  const names = [];
  let answer = {};
  do {
    answer = await query('console/search', { text: toBase64(parseName(text)), from: answer.next, limit: String(FOUND_KEYS - names.length) }, signal);
    names.push(...(answer.found ?? []).map(({ name }) => name));
  } while (answer.next && names.length < FOUND_KEYS);
  const records = await mapLimited(names, (key) => query('kv/range', { key }, signal).then(({ kvs }) => kvs?.[0]?.lease));
  return { ids: new Set(records), isCut: Boolean(answer.next), time: now() };
}

class LeaseList extends View {
  text = '';
  wanted = PAGE;
  data = this.source((signal, previous) => this.load(signal, previous?.byKey), { everyMs: EVERY_MS });

  /** `known` is the last search among the keys, which costs more than the rest. */
  async load(signal, known) {
    const text = this.text.trim();
    const all = ((await call('lease/leases', {}, { signal })).leases ?? []).map(({ ID }) => ID);
    const byKey = text === '' ? null : now() - known?.time < SEARCH_EVERY_SECONDS ? known : await leasesOfKeys(text, signal);
    const digits = text.toLowerCase().replace(/^(0x)?0*/, '');
    // The server's order changes with each renewal.
    const ids = all.filter((id) => !byKey || byKey.ids.has(id) || id === text || hexId(id).includes(digits)).sort();
    const leases = await mapLimited(ids.slice(0, this.wanted), (id) => loadLease(id, signal));
    return { leases: leases.filter(Boolean), count: ids.length, hasMore: ids.length > leases.length, byKey };
  }

  row(lease) {
    const { id, keys, granted } = lease;
    const left = secondsLeft(lease, this.data);
    return h('tr', { key: id },
      h('td', {}, h('a', { href: leaseAddress(id) }, h('code', {}, hexId(id))), iconButton('copy', t('Copy'), () => copy(hexId(id)))),
      h('td', { 'data-label': t('Expires in'), class: 'wraps' }, h('span', { class: 'remaining' }, meter(left / Math.max(1, granted)), exactDuration(left),
        h('span', { class: 'soft' }, t('of {time}', { time: exactDuration(granted) })))),
      h('td', { 'data-label': t('Keys'), class: 'lease-keys wraps' }, !keys?.length ? h('span', { class: 'soft' }, keys ? t('none') : t('not readable')) : h('div', {},
        keys.slice(0, SHOWN_KEYS).map(keyLink),
        keys.length > SHOWN_KEYS && h('a', { class: 'soft', href: leaseAddress(id) }, t('and {n} more', { n: number(keys.length - SHOWN_KEYS) })))),
      h('td', { class: 'end' }, button(t('Revoke'), () => revoke(id), { kind: 'quiet danger-text' })));
  }

  list({ leases, count, hasMore, byKey }) {
    const showMore = () => {
      this.wanted += PAGE;
      return this.data.refresh();
    };
    return [
      count > 0 ? table([t('Lease'), t('Expires in'), t('Keys'), ''], leases.map((lease) => this.row(lease)))
        : byKey ? nothing(t('No lease was found'), '') : nothing(t('There are no leases'), t('Services create leases when they hold locks or register themselves.')),
      byKey?.isCut && h('p', { class: 'soft' }, t('Only the first {n} keys with this text were checked.', { n: FOUND_KEYS })),
      hasMore && h('p', { class: 'soft' }, t('{shown} of {all} leases.', { shown: number(leases.length), all: number(count) }), ' ',
        button(t('Show more'), showMore, { kind: 'quiet' })),
    ];
  }

  render() {
    return page(t('Leases'), { head: h('p', { class: 'soft' }, t('If a lease is not renewed in time, its keys are deleted.')) },
      h('section', {}, searchField(this, t('Find by ID or key'), () => this.data.reset(TYPING_MS)),
        loaded(this.data, (value) => this.list(value), t('Leases cannot be shown'))));
  }
}

class LeasePage extends View {
  paging = {};

  /** `hex` is the lease's ID as the tools print it. */
  constructor(hex) {
    super();
    this.hex = hex;
    const id = /^[0-9a-f]{1,16}$/i.test(hex) && String(BigInt.asIntN(64, BigInt(`0x${hex}`)));
    this.data = this.source((signal) => (id ? loadLease(id, signal) : null), { everyMs: EVERY_MS });
  }

  details(lease) {
    const { keys, granted, endsAt } = lease;
    return [
      definitions('facts lease-facts', [
        [t('Expires in'), exactDuration(secondsLeft(lease, this.data))],
        [t('Expires at, unless renewed'), clock(endsAt)],
        [t('Granted for'), exactDuration(granted)],
      ]),
      h('section', {}, h('h2', {}, keys ? counted(keys.length, '{n} key', '{n} keys') : t('Keys')),
        keys ? h('ul', { class: 'all-keys' }, paged(keys, this.paging, (key) => h('li', { key }, keyLink(key)))) : h('p', { class: 'soft' }, t('Your roles do not allow this.'))),
      commandLine(`kvorumctl lease timetolive --keys ${hexId(lease.id)}`),
    ];
  }

  render() {
    const lease = this.data.value;
    return page([t('Lease'), ' ', h('code', {}, this.hex)], {
      head: h('a', { href: '#/leases' }, t('All leases')),
      actions: lease && button(t('Revoke'), () => revoke(lease.id), { kind: 'danger-text' }),
    }, loaded(this.data, () => (lease ? this.details(lease) : nothing(t('This lease has ended'), t('Or there never was a lease with this ID.')))));
  }
}

export class Leases extends View {
  current = null;

  show(path) {
    this.current?.end();
    this.current = path === '' ? new LeaseList() : new LeasePage(path);
  }

  end() {
    this.current.end();
  }

  render() {
    return h('div', { key: this.current.id }, this.current.render());
  }
}
