// What every view shows about the cluster and about the age of the data: the summary and the banners.

import { oldSources } from './data.js';
import { h } from './dom.js';
import { duration } from './format.js';
import { isCurrent, isShadow, leader, mayBeStale, otherConsoles, state } from './live.js';
import { nameOf } from './membership.js';
import { explain } from './messages.js';
import { finding, kindOf } from './problems.js';
import { t } from './text.js';
import { icon, visibleText } from './widgets.js';

/** [colour, text, detail] */
function describeCluster() {
  const { members, problems, alarms } = state;
  if (members === null && state.reachable) return ['', '…', ''];
  if (!isCurrent()) return ['', t('State unknown'), t('No current data')];
  const leads = leader();
  const up = members.filter((member) => member.state !== 'silent').length;
  const count = members.length === 1 ? t('1 member') : t('{n} members', { n: members.length });
  return [
    kindOf(problems[0]?.severity ?? 'note') || 'good',
    leads ? t('{name} is the leader', { name: visibleText(leads.name) }) : t('No leader'),
    alarms.length > 0 ? t('Alarm') : up < members.length ? t('{up} of {all} members reachable', { up, all: members.length }) : count,
  ];
}

export function summary() {
  const [kind, text, detail] = describeCluster();
  return h('a', { class: 'summary', href: '#/cluster', title: `${text} · ${detail}`, 'aria-label': `${text} · ${detail}` },
    h('span', { class: ['light', kind] }), h('span', {}, h('strong', {}, text), h('small', {}, detail)));
}

/** Links to the same place in the other members' consoles. */
export function consoleLinks(label) {
  const others = otherConsoles(location.hash);
  return others.length > 0 && h('span', { class: 'others' }, label, others.map(({ name, href }) => [' ', h('a', { href }, visibleText(name))]));
}

const banner = (key, kind, ...content) => h('div', { key, class: ['banner', kind], role: 'alert' }, content);

function oldDataBanner() {
  const old = oldSources();
  if (state.reachable && old.length === 0) {
    return mayBeStale() && banner('stale', '', icon('warning'),
      h('span', {}, t('{name} has no leader, so the data on this page may be out of date.', { name: visibleText(state.session.member_name) })), consoleLinks(t('Switch to')));
  }
  const error = old.find((source) => source.error)?.error;
  const reason = !state.reachable ? t('{name} is unreachable. Trying again…', { name: visibleText(state.session.member_name || location.host) })
    : error ? explain(error) : t('Reloading…');
  return banner('old', '', icon('warning'), h('span', {}, reason),
    // A screen reader must not repeat the alert each second.
    old.length > 0 && h('span', { class: 'age', 'aria-live': 'off' }, t('The data on this page is up to {time} old.', { time: duration(old[0].age) })),
    !state.reachable && consoleLinks(t('Switch to')));
}

/** `showsProblems`: whether the view lists the problems itself. */
export function banners(showsProblems) {
  const problem = isCurrent() && !showsProblems && state.problems.find(({ severity }) => severity === 'critical');
  const down = problem ? state.members.filter((member) => member.state === 'silent') : [];
  return [
    oldDataBanner(),
    problem ? banner('problem', 'bad', finding(problem),
      down.length > 0 && h('span', {}, t('Unreachable: {names}.', { names: down.map(nameOf).join(', ') })), h('a', { href: '#/cluster' }, t('What to do')))
      : isCurrent() && isShadow() && banner('shadow', '',
        h('span', {}, t('This member is a read-only shadow. For the result of the trial, run')), h('code', {}, 'kvorumctl shadow report')),
  ];
}
