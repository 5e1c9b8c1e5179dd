// What one wants to know first: who leads, which prefixes are the biggest, what changed last.

import { call, fromBase64, toBase64 } from './api.js';
import { fill, h, icon, keyName, nothing, timeAgo } from './dom.js';
import { number, size } from './format.js';
import { isSerializable, leader, live, state } from './live.js';
import { counted, t } from './text.js';

const BIGGEST = 6;
const CHANGES = 12;
const MOSTLY = 0.8; // of all keys: a prefix that has so many says little, and those below it say more,
const LEAST = 0.05; // unless even the biggest of them has fewer than this
const MOST_LEVELS = 4;

const level = async (prefix) => {
  const answer = await call('console/level', { serializable: isSerializable(), prefix: toBase64(prefix), limit: '1000' });
  const prefixes = (answer.entries ?? []).filter((entry) => entry.is_prefix)
    .map((entry) => ({ name: fromBase64(entry.name), keys: Number(entry.keys) }));
  return { keys: Number(answer.keys ?? 0), prefixes };
};

/** The number of keys, and the prefixes that have the most: all of Kubernetes is below "/registry/". */
async function count() {
  const { keys, prefixes } = await level('');
  const bySize = (a, b) => b.keys - a.keys;
  prefixes.sort(bySize);
  for (let i = 1; i < MOST_LEVELS && prefixes[0]?.keys > keys * MOSTLY; i += 1) {
    const below = (await level(prefixes[0].name)).prefixes.sort(bySize);
    if (below.length === 0 || below[0].keys < keys * LEAST) break;
    prefixes.splice(0, 1, ...below);
    prefixes.sort(bySize);
  }
  return { keys, prefixes: prefixes.slice(0, BIGGEST) };
}

export class Overview {
  /** `open(name, isPrefix)` is called for what is chosen. */
  constructor(open) {
    this.open = open;
    this.facts = h('dl', { class: 'figures' });
    this.biggest = h('ul', { class: 'biggest' });
    this.changes = h('ol', { class: 'changes' });
    this.element = h('article', { class: 'overview' },
      h('h1', { class: 'only-screen-reader' }, t('Overview')), this.facts,
      h('section', {}, h('h2', {}, t('Largest prefixes')), this.biggest),
      h('section', {}, h('h2', {}, t('Latest changes')), this.changes));
    this.onMembers = () => this.renderFacts();
    this.onChanges = ({ detail }) => {
      this.renderChanges(detail.isFirst ? 0 : detail.changes.length);
      this.renderFacts();
      if (!detail.isFirst) this.countSoon();
    };
    live.addEventListener('members', this.onMembers);
    live.addEventListener('changes', this.onChanges);
    if (state.recent) this.renderChanges(0);
    this.renderFacts();
    this.timer = setInterval(() => this.renderChanges(0), 30000);
    this.count();
  }

  end() {
    live.removeEventListener('members', this.onMembers);
    live.removeEventListener('changes', this.onChanges);
    clearInterval(this.timer);
    clearTimeout(this.counting);
  }

  countSoon() {
    clearTimeout(this.counting);
    this.counting = setTimeout(() => this.count(), 1000);
  }

  async count() {
    try {
      const { keys: all, prefixes } = await count();
      this.keys = all;
      fill(this.biggest, ...prefixes.map(({ name, keys }) => h('li', {},
        h('button', { type: 'button', on: { click: () => this.open(name, true) }, vars: { share: keys / this.keys } },
          keyName(name), h('span', { class: 'count' }, counted(keys, '{n} key', '{n} keys'))))));
      if (prefixes.length === 0) {
        fill(this.biggest, h('li', { class: 'soft' }, this.keys === 0
          ? t('There are no keys yet.') : t('No key has a “/” in its name.')));
      }
      this.renderFacts();
    } catch {
      // What was there stays; the page says that the member does not answer.
    }
  }

  renderFacts() {
    const leads = leader();
    const database = state.members?.map((member) => Number(member.report?.database_bytes ?? 0)) ?? [];
    const facts = [
      [t('Leader'), state.members === null ? '…' : leads ? leads.name : t('none')],
      [t('Keys'), this.keys === undefined ? '…' : number(this.keys)],
      [t('Revision'), state.revision === 0 ? '…' : number(state.revision)],
      [t('Database'), database.length === 0 ? '…' : size(Math.max(...database))],
    ];
    fill(this.facts, ...facts.map(([name, text]) => h('div', {}, h('dt', {}, name), h('dd', {}, text))));
  }

  renderChanges(fresh) {
    const recent = state.recent ?? [];
    if (recent.length === 0) {
      fill(this.changes, h('li', {}, nothing(t('There are no changes yet'), t('Write your first key, and it appears here:')),
        h('code', { class: 'block' }, 'kvorumctl put greeting hello')));
      return;
    }
    // Each key once, so that one that changes all the time does not hide the others.
    const times = new Map();
    for (const { key } of recent) times.set(key, (times.get(key) ?? 0) + 1);
    const newest = recent.filter((change, i) => recent.findIndex(({ key }) => key === change.key) === i);
    const freshKeys = new Set(recent.slice(0, fresh).map(({ key }) => key));
    fill(this.changes, ...newest.slice(0, CHANGES).map((change) => {
      const [verb, kind] = change.deleted ? [t('deleted'), 'bad'] : change.created ? [t('created'), 'good'] : [t('changed'), ''];
      return h('li', { class: freshKeys.has(change.key) && 'changed' },
        h('button', { type: 'button', on: { click: () => this.open(change.key, false) } },
          h('span', { class: ['verb', kind] }, verb), h('span', {}, keyName(change.key), times.get(change.key) > 1 && h('span', { class: 'count' }, ` ×${times.get(change.key)}`)),
          change.user && h('span', { class: 'soft who' }, change.user),
          change.unix_seconds > 0
            ? timeAgo(change.unix_seconds)
            : h('span', { class: 'soft' }, t('revision {n}', { n: number(change.revision) })),
          icon('chevron')));
    }));
  }
}
