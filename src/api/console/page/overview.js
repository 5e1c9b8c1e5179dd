// The overview: the leader, the largest prefixes, the quotas and the latest changes.

import { address } from './address.js';
import { h } from './dom.js';
import { number, size } from './format.js';
import { isCurrent, leader, sources, state } from './live.js';
import { Quotas } from './quotas.js';
import { t } from './text.js';
import { allBytes, byBytes, measure, measuredHeading, usageList } from './usage.js';
import { loaded, View } from './view.js';
import { definitions, icon, keyName, nothing, timeAgo, verb, visibleText } from './widgets.js';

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

export class Overview extends View {
  usage = this.source(count, { isCostly: true, follows: () => true });
  quotas = this.own(new Quotas());
  focused = null; // the change whose link has the focus

  figures() {
    const databases = state.members?.map((member) => Number(member.report?.database_bytes ?? 0));
    return definitions('figures', [
      [t('Leader'), state.members === null ? '…' : !isCurrent() ? t('unknown') : visibleText(leader()?.name ?? t('none'))],
      [t('Keys'), this.usage.value ? number(this.usage.value.keys) : '…'],
      [t('Revision'), state.revision === 0 ? '…' : number(state.revision)],
      [t('Database'), databases ? size(Math.max(0, ...databases)) : '…'],
    ]);
  }

  line(change, times) {
    const on = { focus: () => (this.focused = change), blur: () => (this.focused = null) };
    return h('li', { key: change.key, class: change.isNew && 'changed' }, h('a', { href: address(change.key), on },
      verb(change), h('span', {}, keyName(change.key), times > 1 && h('span', { class: 'count' }, ` ×${times}`)),
      change.user && h('span', { class: 'soft who' }, visibleText(change.user)),
      change.unix_seconds > 0 ? timeAgo(change.unix_seconds) : h('span', { class: 'soft' }, t('revision {n}', { n: number(change.revision) })),
      icon('chevron')));
  }

  changes() {
    const { recent } = state;
    if (recent.length === 0) {
      return nothing(t('There are no changes yet'), t('Write your first key, and it appears here:'), h('code', { class: 'block' }, 'kvorumctl put greeting hello'));
    }
    // Each key once, so that one that changes all the time does not hide the others.
    const shown = recent.filter((change, i) => recent.findIndex(({ key }) => key === change.key) === i).slice(0, CHANGES);
    if (this.focused && !shown.some(({ key }) => key === this.focused.key)) shown.push(this.focused);
    return h('ol', { class: 'changes' }, shown.map((change) => this.line(change, recent.filter(({ key }) => key === change.key).length)));
  }

  render() {
    return h('article', { class: 'overview' },
      h('h1', { class: 'only-screen-reader' }, t('Overview')), this.figures(),
      h('section', {}, measuredHeading(t('Largest prefixes and keys'), this.usage),
        loaded(this.usage, (usage) => (usage.children.length > 0 ? usageList(usage, BIGGEST) : h('p', { class: 'soft' }, t('There are no keys yet.'))))),
      this.quotas.render(''),
      h('section', {},
        h('div', { class: 'section-head' }, h('h2', {}, t('Latest changes')), h('a', { href: address('', true) }, t('All changes'))),
        loaded(sources.changes, () => this.changes())));
  }
}
