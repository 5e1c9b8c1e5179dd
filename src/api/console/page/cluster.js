// The members: their roles, health, measurements and actions.

import { call, now } from './api.js';
import { activityNotice, roleTag } from './autopilot.js';
import { button, commandLine, fill, h, icon, iconButton, openDialog, openMenu, toast, toastError, submitButton, table, tag, visibleText } from './dom.js';
import { duration, hexId, number, shellWord, size } from './format.js';
import { hasLostMajority, leader, live, refreshMembers, state } from './live.js';
import { lostMajority } from './majority.js';
import { addMember, giveLeadership, removeMember } from './membership.js';
import { ceiling, plot } from './plots.js';
import { counted, language, t } from './text.js';

const COLORS = 5;

function milliseconds(value) {
  if (value === 0) return '–'; // nothing happened
  return value >= 1000 ? `${Number((value / 1000).toPrecision(2))} s` : `${value >= 100 ? Math.round(value) : Number(value.toPrecision(2))} ms`;
}

const PLOTS = [
  [t('Requests per second'), 'requests_per_second', (value) => number(value >= 10 ? Math.round(value) : Number(value.toFixed(1)))],
  [t('Request time (p99)'), 'request_milliseconds', milliseconds],
  [t('Disk sync time (p99)'), 'sync_milliseconds', milliseconds],
  [t('Database size'), 'database_megabytes', (value) => size(value * 2 ** 20), (most) => (most < 1 ? ceiling(most * 1024) / 1024 : most < 1024 ? ceiling(most) : ceiling(most / 1024) * 1024)],
];

const TROUBLES = {
  'catching up': t('catching up'),
  behind: t('lagging'),
  'cut off': t('partitioned'),
  stalled: t('stalled'),
  damaged: t('corrupt'),
  'being repaired': t('resyncing'),
  waiting: t('waiting'),
  silent: t('unreachable'),
};

/** Entries of the log that some member knows to be committed and this one has not applied. */
function behind(member) {
  const committed = Math.max(...state.members.map(({ report }) => Number(report?.committed_index ?? 0)));
  return Math.max(0, committed - Number(member.report.applied_index ?? 0));
}

export class ClusterView {
  constructor() {
    this.sentence = h('p', { class: 'soft' });
    this.majority = h('div', { hidden: true });
    this.alarms = h('div', { class: 'alarms' });
    this.members = h('div', { class: 'members' });
    this.plots = h('div', { class: 'plots' });
    this.element = h('div', { class: 'page' },
      h('header', {}, h('div', {}, h('h1', {}, t('Cluster')), this.sentence),
        state.session.administrator && h('div', { class: 'actions' }, button(t('Add a member'), () => addMember(), { name: 'plus' }))),
      this.majority, this.alarms,
      h('section', {}, h('h2', {}, t('Members')), this.members),
      h('section', {}, h('h2', {}, t('The last hour')), this.plots));
    this.onMembers = () => this.render();
    live.addEventListener('members', this.onMembers);
    if (state.members) this.render();
  }

  end() {
    live.removeEventListener('members', this.onMembers);
  }

  /** Avoids redrawing text that the user may be reading or selecting. */
  renderMajority() {
    const steps = hasLostMajority() ? lostMajority() : null;
    this.majority.hidden = !steps;
    this.sentence.hidden = Boolean(steps);
    this.element.querySelector('header .actions')?.toggleAttribute('hidden', Boolean(steps) || state.runsItself);
    if (this.majority.textContent !== (steps?.textContent ?? '')) fill(this.majority, steps);
  }

  render() {
    const { members } = state;
    const leads = leader();
    const down = members.filter((member) => member.state === 'silent');
    const voters = members.filter((member) => !member.isLearner);
    const { quorum: needed, failureTolerance: spare } = state;
    this.sentence.textContent = [
      leads ? t('{name} is the leader in term {term}.', { name: leads.name, term: number(Math.max(...members.map(({ report }) => Number(report?.term ?? 0)))) })
        : t('There is no leader. Writes fail until a quorum of {n} members is reachable.', { n: needed }),
      down.length === 0 ? (members.length > 1 ? t('All members are reachable.') : '')
        : t('Unreachable: {names}.', { names: down.map(({ name, ID }) => name || hexId(ID)).join(', ') }),
      !leads || voters.length === 1 ? '' : spare > 0
        ? counted(spare, 'The cluster tolerates {n} failure.', 'The cluster tolerates {n} failures.')
        : t('The cluster tolerates 0 failures: the next voter failure can stop writes.'),
    ].filter(Boolean).join(language === 'zh' ? '' : ' ');
    this.renderMajority();
    const notices = [...state.alarms.map(alarmNotice), ...state.problems.map(problemNotice), ...members.map(repairNotice), activityNotice(leads)].filter(Boolean);
    fill(this.alarms, ...notices);
    this.alarms.hidden = notices.length === 0;
    if (!document.querySelector('.menu')) fill(this.members, memberTable(members, leads));
    if (this.plots.querySelector('.pointed')) return;
    fill(this.plots, ...PLOTS.map(([title, name, format, roof]) => plot(title, members.map((member, i) => ({
      name: member.name,
      color: (i % COLORS) + 1,
      values: member.measurements[name] ?? [],
      last: member.measurements.last,
      step: member.measurements.step,
    })).filter((line) => line.last > 0), format, roof)));
  }
}

function memberTable(members, leads) {
  const row = (member, i) => {
    const { report } = member;
    const lag = report ? behind(member) : 0;
    const role = member === leads ? tag(t('leader'), 'accent') : roleTag(member);
    const condition = member.state !== 'well' ? h('span', { class: ['verb', 'bad'], title: member.error }, TROUBLES[member.state])
      : !report ? h('span', { class: 'verb', title: member.error }, t('reachable'))
        : lag < 10 ? t('up to date') : counted(lag, '{n} entry behind', '{n} entries behind');
    return h('tr', { class: !member.answers && 'down' },
      h('td', { class: 'member-name' }, member.answers ? h('span', { class: `swatch line-${(i % COLORS) + 1}` }) : icon('warning'),
        h('strong', {}, visibleText(member.name) || t('(not started)')), role, report?.profile?.zone && tag(visibleText(report.profile.zone))),
      h('td', { 'data-label': t('State') }, condition),
      h('td', { 'data-label': t('May stop') }, !report ? '–' : report.may_stop ? t('yes') : h('span', { class: ['verb', 'bad'] }, t('no'))),
      h('td', { 'data-label': t('Database') }, report ? t('{size} of {quota}', { size: size(report.database_bytes), quota: report.quota_bytes > 0 ? size(report.quota_bytes) : '∞' }) : '–'),
      h('td', { 'data-label': t('Version') }, report ? report.version : '–'),
      h('td', { 'data-label': t('Uptime'), class: 'only-wide' }, report?.started_unix_seconds ? duration(now() - report.started_unix_seconds) : '–'),
      h('td', { 'data-label': t('Address'), class: 'soft address' }, (member.clientURLs ?? member.peerURLs ?? []).map((url) => url.replace(/^https?:\/\//, '')).join(' ')),
      h('td', { class: 'end' }, state.session.administrator && iconButton('more', t('Actions for {name}', { name: member.name || hexId(member.ID) }),
        ({ currentTarget }) => openMenu(currentTarget, actions(member, leads)), { 'aria-haspopup': 'menu' })));
  };
  const runningFor = h('th', { scope: 'col', class: 'only-wide' }, t('Uptime'));
  return table([t('Name'), t('State'), t('May stop'), t('Database'), t('Version'), runningFor, t('Address'), ''], members.map(row));
}

function actions(member, leads) {
  return [
    member.isLearner && !state.runsItself && !member.report?.profile?.is_replica && ['check', t('Continue adding this member'), () => addMember({ learner: member })],
    !member.isLearner && member !== leads && member.answers && ['cluster', t('Transfer leadership here'), () => giveLeadership(member, leads)],
    ['leases', t('Defragment the database'), () => defragment(member)],
    !member.isLearner && !state.runsItself && ['undo', t('Replace this member'), () => addMember({ replaced: member })],
    ['trash', t('Remove this member'), () => removeMember(member), true],
  ].filter(Boolean);
}

const isHere = (member) => member.name === state.session.member_name;

/** A member can defragment only its own database, so the page shows the command for other members. */
function defragment(member) {
  const command = commandLine(`kvorumctl defrag --endpoints ${shellWord((member.clientURLs ?? [''])[0])}`);
  const { database_bytes: total, database_bytes_in_use: used } = member.report ?? {};
  openDialog(t('Defragment the database of {name}', { name: member.name }), [
    h('p', {}, t('This frees the disk space of deleted and compacted data, about {size}. The member stays available.', { size: size(Number(total ?? 0) - Number(used ?? 0)) })),
    command,
  ], isHere(member) ? {
    actions: [submitButton(t('Defragment'))],
    submit: async () => {
      await call('maintenance/defragment');
      toast(t('The database was defragmented.'));
      await refreshMembers();
    },
  } : {});
}

const ALARMS = {
  NOSPACE: [t('The database is full'), t('Writes fail until there is space again. Compact the history, defragment each member, and then clear the alarm.')],
  CORRUPT: [t('A member has corrupt data'), t('Remove this member, delete its data directory, and add it again. Then clear the alarm.')],
};

function alarmNotice(alarm) {
  const member = state.members.find(({ ID }) => ID === alarm.memberID);
  const [title, text] = ALARMS[alarm.alarm] ?? [alarm.alarm, ''];
  return h('div', { class: 'notice warning', role: 'alert' }, icon('warning'), h('div', {},
    h('p', {}, h('strong', {}, `${title}${member ? ` (${member.name})` : ''}`)), h('p', {}, text),
    state.session.administrator && h('div', { class: 'actions' },
      alarm.alarm === 'NOSPACE' && button(t('Compact the history'), compact),
      button(t('Clear the alarm'), () => clearAlarm(alarm)))));
}

const notice = (title, text, lang) => h('div', { class: 'notice warning', role: 'alert', lang }, icon('warning'),
  h('div', {}, h('p', {}, h('strong', {}, visibleText(title))), text.split('\n').map((line) => h('p', {}, visibleText(line)))));

/** Other parts of the page show these problems, in the user's language. */
const SHOWN_ELSEWHERE = ['quorum-lost', 'no-leader', 'low-tolerance', 'member-unreachable', 'nospace-alarm', 'corrupt-alarm', 'paused', 'v2-open'];

/** The server's texts are in English. */
const problemNotice = ({ code, what, remedy }) => !SHOWN_ELSEWHERE.includes(code) && notice(what, remedy, 'en');

/** A repair stays visible for a day. */
function repairNotice({ name, report }) {
  if (!report?.repair || report.log?.is_refilling || now() - Number(report.repair.unix_seconds ?? 0) >= 24 * 3600) return null;
  return notice(t('{name} has resynced its data from the other members', { name }), report.repair.reason ?? '');
}

function compact() {
  const { revision } = state;
  openDialog(t('Compact the history?'), [
    h('p', {}, t('This deletes the older values of all keys. After that, you can only restore them from an archive.')),
    commandLine(`kvorumctl compact ${revision}`), commandLine('kvorumctl defrag --cluster', t('Then free the disk space')),
  ], {
    actions: [submitButton(t('Compact'), { danger: true })],
    submit: async () => {
      await call('kv/compaction', { revision: String(revision), physical: true });
      toast(t('The history was compacted. Now defragment each member.'));
      await refreshMembers();
    },
  });
}

function clearAlarm(alarm) {
  openDialog(t('Clear the alarm?'), [
    h('p', {}, t('The alarm is raised again if the cause has not been fixed.')), commandLine('kvorumctl alarm disarm'),
  ], {
    actions: [submitButton(t('Clear'))],
    submit: async () => {
      await call('maintenance/alarm', { action: 'DEACTIVATE', memberID: alarm.memberID, alarm: alarm.alarm });
      await refreshMembers().catch(toastError);
    },
  });
}
