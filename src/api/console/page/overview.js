// The overview: the leader, the largest prefixes and the latest changes.

import { fill, h, icon, keyName, nothing, timeAgo } from './dom.js';
import { number, size } from './format.js';
import { leader, live, state } from './live.js';
import { t } from './text.js';
import { allBytes, byBytes, measure, Recount, usageItems } from './usage.js';

const BIGGEST = 6;
const CHANGES = 12;
const DOMINANT_SHARE = 0.8; // a prefix with this share of all bytes is replaced by its children,
const MIN_SHARE = 0.05; // unless the largest child is a prefix with less than this share, or a key that is not dominant
const MAX_LEVELS = 4;

/** The prefixes and keys that take the most room: all of Kubernetes is below "/registry/". */
async function count(signal) {
  const usage = await measure('', signal);
  const { children } = usage;
  for (let i = 1; i < MAX_LEVELS && children[0]?.isPrefix && allBytes(children[0]) > allBytes(usage) * DOMINANT_SHARE; i += 1) {
    const below = (await measure(children[0].name, signal)).children;
    if (below.length === 0 || allBytes(below[0]) < allBytes(usage) * (below[0].isPrefix ? MIN_SHARE : DOMINANT_SHARE)) break;
    children.splice(0, 1, ...below.slice(0, BIGGEST));
    children.sort(byBytes);
  }
  return usage;
}

export class Overview {
  /** `open(name, isPrefix)` is called for the selected item. */
  constructor(open) {
    this.open = open;
    this.facts = h('dl', { class: 'figures' });
    this.biggest = h('ul', { class: 'biggest' });
    this.changes = h('ol', { class: 'changes' });
    this.element = h('article', { class: 'overview' },
      h('h1', { class: 'only-screen-reader' }, t('Overview')), this.facts,
      h('section', {}, h('h2', {}, t('Largest prefixes and keys')), this.biggest),
      h('section', {}, h('h2', {}, t('Latest changes')), this.changes));
    this.onMembers = () => this.renderFacts();
    this.onChanges = ({ detail }) => {
      this.renderChanges(detail.isFirst ? 0 : detail.changes.length);
      this.renderFacts();
      if (!detail.isFirst) this.recount.soon();
    };
    live.addEventListener('members', this.onMembers);
    live.addEventListener('changes', this.onChanges);
    if (state.recent) this.renderChanges(0);
    this.renderFacts();
    this.timer = setInterval(() => this.renderChanges(0), 30000);
    this.recount = new Recount((signal) => this.count(signal));
  }

  end() {
    live.removeEventListener('members', this.onMembers);
    live.removeEventListener('changes', this.onChanges);
    clearInterval(this.timer);
    this.recount.end();
  }

  async count(signal) {
    const usage = await count(signal);
    this.keys = usage.keys;
    fill(this.biggest, usage.children.length > 0 ? usageItems(usage.children.slice(0, BIGGEST), usage, this.open)
      : h('li', { class: 'soft' }, t('There are no keys yet.')));
    this.renderFacts();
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
