// The members: their roles, health, measurements and actions.

import { now } from './api.js';
import { activityNotice } from './autopilot.js';
import { h } from './dom.js';
import { duration, milliseconds, number, size } from './format.js';
import { latencySection } from './latency.js';
import { isCurrent, leader, sources, state } from './live.js';
import { clearAlarm, compact, defragment } from './maintenance.js';
import { addMember, giveLeadership, nameOf, removeMember } from './membership.js';
import { menuButton } from './menu.js';
import { ceiling, Plot } from './plots.js';
import { byCause, causeCard, causeCounts } from './problems.js';
import { Quotas } from './quotas.js';
import { counted, language, t } from './text.js';
import { loaded, page, View } from './view.js';
import { button, icon, table, tag, visibleText } from './widgets.js';

const COLORS = 5;
const MIB = 2 ** 20;

const ALARM_OF_CODE = { 'nospace-alarm': 'NOSPACE', 'corrupt-alarm': 'CORRUPT' };

// The words of `kvorumctl status`, by their names in JSON.
const STATES = {
  well: t('healthy'),
  'catching up': t('catching up'),
  behind: t('lagging'),
  'cut off': t('partitioned'),
  stalled: t('stalled'),
  damaged: t('corrupt'),
  'being repaired': t('resyncing'),
  waiting: t('waiting'),
  silent: t('unreachable'),
};

const ROLES = {
  leader: t('leader'),
  voter: t('voter'),
  arbiter: t('arbiter'),
  standby: t('standby'),
  replica: t('replica'),
  learner: t('learner'),
  shadow: t('shadow'),
};

const OUTAGES = {
  'no leader': t('The cluster has no leader.'),
  down: t('The cluster has lost quorum.'),
  unknown: t('The cluster may have lost quorum.'),
};

function summary() {
  if (!isCurrent()) return t('The state of the cluster is unknown.');
  const { members, failureTolerance: spare } = state;
  const leads = leader();
  const down = members.filter((member) => member.state === 'silent');
  const outage = OUTAGES[state.service];
  return [
    outage ?? (leads && t('{name} is the leader in term {term}.', {
      name: visibleText(leads.name), term: number(Math.max(...members.map(({ report }) => Number(report?.term ?? 0)))),
    })),
    down.length === 0 ? members.length > 1 && t('All members are reachable.')
      : t('Unreachable: {names}.', { names: down.map(nameOf).join(', ') }),
    !outage && counted(spare, 'The cluster tolerates {n} failure.', 'The cluster tolerates {n} failures.'),
  ].filter(Boolean).join(language === 'zh' ? '' : ' ');
}

const actions = (member, leads) => [
  member.isLearner && !state.runsItself && !member.report?.profile?.is_replica && ['check', t('Continue adding this member'), () => addMember({ learner: member })],
  !member.isLearner && member !== leads && member.answers && ['cluster', t('Transfer leadership here'), () => giveLeadership(member)],
  ['undo', t('Compact the history'), compact],
  member.answers && ['leases', t('Defragment the database'), () => defragment(member)],
  !member.isLearner && !state.runsItself && ['undo', t('Replace this member'), () => addMember({ replaced: member })],
  ['trash', t('Remove this member'), () => removeMember(member), true],
];

/** With old data, a row claims nothing about the member's role or health. */
function memberRow(member, i) {
  const { report } = member;
  const isKnown = isCurrent();
  const isDown = isKnown && !member.answers;
  const bad = (text, title = null) => h('span', { class: ['verb', 'bad'], title }, text);
  const condition = member.state === 'well' ? STATES.well : bad(STATES[member.state], member.error || null);
  return h('tr', { key: member.ID, class: isDown && 'down' },
    h('td', { class: 'member-name' }, isDown ? icon('warning') : h('span', { class: `swatch line-${(i % COLORS) + 1}` }),
      h('strong', {}, visibleText(member.name) || t('(not started)')),
      isKnown && tag(ROLES[member.role] ?? member.role, member.role === 'leader' && 'accent'),
      report?.profile?.zone && tag(visibleText(report.profile.zone))),
    h('td', { 'data-label': t('State') }, isKnown ? condition : t('unknown')),
    h('td', { 'data-label': t('May stop') }, !isKnown ? t('unknown') : member.mayStop ? t('yes') : bad(t('no'))),
    h('td', { 'data-label': t('Database') }, report ? t('{size} of {quota}', { size: size(report.database_bytes), quota: report.quota_bytes > 0 ? size(report.quota_bytes) : '∞' }) : '–'),
    h('td', { 'data-label': t('Release') }, visibleText(member.release) || '–'),
    h('td', { 'data-label': t('Uptime'), class: 'only-wide' }, isKnown && report?.started_unix_seconds ? duration(now() - report.started_unix_seconds) : '–'),
    h('td', { 'data-label': t('Address'), class: 'soft address only-wide' }, (member.clientURLs ?? member.peerURLs ?? []).map((url) => url.replace(/^https?:\/\//, '')).join(' ')),
    h('td', { class: 'end' }, state.session.administrator && menuButton(t('Actions for {name}', { name: nameOf(member) }), () => actions(member, leader()))));
}

function memberTable(members) {
  const onlyWide = (name) => h('th', { scope: 'col', class: 'only-wide' }, name);
  return table([t('Name'), t('State'), t('May stop'), t('Database'), t('Release'), onlyWide(t('Uptime')), onlyWide(t('Address')), ''], members.map(memberRow));
}

const linesOf = (field) => (state.members ?? []).map(({ name, measurements }, i) => ({
  name, color: (i % COLORS) + 1, values: measurements[field] ?? [], last: measurements.last, step: measurements.step,
})).filter((line) => line.last > 0);

export class ClusterView extends View {
  plots = [
    new Plot(t('Requests per second'), 'requests_per_second', (value) => number(value >= 10 ? Math.round(value) : Number(value.toFixed(1)))),
    new Plot(t('Request time (p99)'), 'request_milliseconds', milliseconds),
    new Plot(t('Disk sync time (p99)'), 'sync_milliseconds', milliseconds),
    new Plot(t('Database size'), 'database_megabytes', (value) => size(value * MIB), (most) => ceiling(most * MIB) / MIB),
  ];
  quotas = null; // loaded only for the problem that needs them

  card(group) {
    const alarm = group.map(({ code }) => ALARM_OF_CODE[code]).find(Boolean);
    const isAboutQuota = group.some(({ code }) => code === 'prefix-full');
    if (isAboutQuota) this.quotas ??= this.own(new Quotas());
    return causeCard(group, {
      actions: alarm && state.session.administrator && button(t('Clear the alarm'), () => clearAlarm(alarm)),
      details: isAboutQuota && this.quotas.renderFull(),
    });
  }

  render() {
    const groups = isCurrent() ? byCause(state.problems) : [];
    const works = isCurrent() && !OUTAGES[state.service];
    const showProblems = () => document.querySelector('.problems').scrollIntoView();
    // As in `kvorumctl doctor`, the members come first, so that no number of problems pushes them off the screen.
    return page(t('Cluster'), {
      head: [
        state.members && h('p', { class: 'soft' }, summary()),
        h('div', { role: 'status' }, groups.length > 0 && h('button', { type: 'button', class: 'tags counts', on: { click: showProblems } }, causeCounts(groups))),
      ],
      actions: state.session.administrator && works && !state.runsItself && button(t('Add a member'), () => addMember(), { name: 'plus' }),
    },
    h('section', {}, h('h2', {}, t('Members')), h('div', { class: 'members' }, loaded(sources.members, memberTable))),
    groups.length > 0 && h('section', { class: 'problems' }, h('h2', {}, t('Problems')), groups.map((group) => this.card(group))),
    works && activityNotice(leader()),
    latencySection(),
    h('section', {}, h('h2', {}, t('Measurements')), h('div', { class: 'plots' }, this.plots.map((plot) => plot.render(linesOf(plot.field), !isCurrent())))));
  }
}
