// The members: their roles, health, measurements and actions.

import { call, now } from './api.js';
import { activityNotice } from './autopilot.js';
import { button, commandLine, fill, h, icon, iconButton, openDialog, openMenu, toast, toastError, submitButton, table, tag, visibleText } from './dom.js';
import { duration, hexId, number, shellWord, size } from './format.js';
import { leader, live, refreshMembers, state } from './live.js';
import { addMember, giveLeadership, removeMember } from './membership.js';
import { ceiling, plot } from './plots.js';
import { byCause, causeCard, causeCounts } from './problems.js';
import { counted, language, t } from './text.js';

const COLORS = 5;
const MIB = 2 ** 20;

function milliseconds(value) {
  if (value === 0) return '–'; // nothing happened
  return value >= 1000 ? `${Number((value / 1000).toPrecision(2))} s` : `${value >= 100 ? Math.round(value) : Number(value.toPrecision(2))} ms`;
}

const PLOTS = [
  [t('Requests per second'), 'requests_per_second', (value) => number(value >= 10 ? Math.round(value) : Number(value.toFixed(1)))],
  [t('Request time (p99)'), 'request_milliseconds', milliseconds],
  [t('Disk sync time (p99)'), 'sync_milliseconds', milliseconds],
  [t('Database size'), 'database_megabytes', (value) => size(value * MIB), (most) => ceiling(most * MIB) / MIB],
];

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
  const { members, failureTolerance: spare } = state;
  const leads = leader();
  const down = members.filter((member) => member.state === 'silent');
  const outage = OUTAGES[state.service];
  return [
    outage ?? (leads && t('{name} is the leader in term {term}.', {
      name: visibleText(leads.name), term: number(Math.max(...members.map(({ report }) => Number(report?.term ?? 0)))),
    })),
    down.length === 0 ? members.length > 1 && t('All members are reachable.')
      : t('Unreachable: {names}.', { names: down.map(({ name, ID }) => visibleText(name) || hexId(ID)).join(', ') }),
    !outage && counted(spare, 'The cluster tolerates {n} failure.', 'The cluster tolerates {n} failures.'),
  ].filter(Boolean).join(language === 'zh' ? '' : ' ');
}

export class ClusterView {
  constructor() {
    this.sentence = h('p', { class: 'soft' });
    this.counts = h('button', { type: 'button', class: 'tags counts', hidden: true, on: { click: () => this.problems.scrollIntoView() } });
    this.add = h('div', { class: 'actions', hidden: true }, button(t('Add a member'), () => addMember(), { name: 'plus' }));
    this.members = h('div', { class: 'members' });
    this.problems = h('section', { class: 'problems', hidden: true });
    this.autopilot = h('div', { hidden: true });
    this.plots = h('div', { class: 'plots' });
    // As in `kvorumctl doctor`, the members come first, so that no number of problems pushes them off the screen.
    this.element = h('div', { class: 'page' },
      h('header', {}, h('div', {}, h('h1', {}, t('Cluster')), this.sentence, h('div', { role: 'status' }, this.counts)), this.add),
      h('section', {}, h('h2', {}, t('Members')), this.members),
      this.problems, this.autopilot,
      h('section', {}, h('h2', {}, t('Measurements')), this.plots));
    this.onMembers = () => this.render();
    live.addEventListener('members', this.onMembers);
    if (state.members) this.render();
  }

  end() {
    live.removeEventListener('members', this.onMembers);
  }

  /** Avoids redrawing text that the user may be reading or selecting. */
  renderProblems() {
    const shown = JSON.stringify(state.problems);
    if (shown === this.shownProblems) return;
    this.shownProblems = shown;
    const groups = byCause(state.problems);
    this.counts.hidden = this.problems.hidden = groups.length === 0;
    fill(this.counts, causeCounts(groups));
    fill(this.problems, h('h2', {}, t('Problems')), groups.map((group) => causeCard(group, alarmButton(group))));
  }

  render() {
    const { members } = state;
    const leads = leader();
    const works = !OUTAGES[state.service];
    this.sentence.textContent = summary();
    this.add.hidden = !state.session.administrator || !works || state.runsItself;
    this.renderProblems();
    const activity = works && activityNotice(leads);
    fill(this.autopilot, activity);
    this.autopilot.hidden = !activity;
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
    const role = tag(ROLES[member.role] ?? member.role, member.role === 'leader' && 'accent');
    const condition = h('span', { class: member.state !== 'well' && ['verb', 'bad'], title: member.error || null }, STATES[member.state]);
    return h('tr', { class: !member.answers && 'down' },
      h('td', { class: 'member-name' }, member.answers ? h('span', { class: `swatch line-${(i % COLORS) + 1}` }) : icon('warning'),
        h('strong', {}, visibleText(member.name) || t('(not started)')), role, report?.profile?.zone && tag(visibleText(report.profile.zone))),
      h('td', { 'data-label': t('State') }, condition),
      h('td', { 'data-label': t('May stop') }, member.mayStop ? t('yes') : h('span', { class: ['verb', 'bad'] }, t('no'))),
      h('td', { 'data-label': t('Database') }, report ? t('{size} of {quota}', { size: size(report.database_bytes), quota: report.quota_bytes > 0 ? size(report.quota_bytes) : '∞' }) : '–'),
      h('td', { 'data-label': t('Release') }, visibleText(member.release) || '–'),
      h('td', { 'data-label': t('Uptime'), class: 'only-wide' }, report?.started_unix_seconds ? duration(now() - report.started_unix_seconds) : '–'),
      h('td', { 'data-label': t('Address'), class: 'soft address only-wide' }, (member.clientURLs ?? member.peerURLs ?? []).map((url) => url.replace(/^https?:\/\//, '')).join(' ')),
      h('td', { class: 'end' }, state.session.administrator && iconButton('more', t('Actions for {name}', { name: member.name || hexId(member.ID) }),
        ({ currentTarget }) => openMenu(currentTarget, actions(member, leads)), { 'aria-haspopup': 'menu' })));
  };
  const onlyWide = (name) => h('th', { scope: 'col', class: 'only-wide' }, name);
  return table([t('Name'), t('State'), t('May stop'), t('Database'), t('Release'), onlyWide(t('Uptime')), onlyWide(t('Address')), ''], members.map(row));
}

function actions(member, leads) {
  return [
    member.isLearner && !state.runsItself && !member.report?.profile?.is_replica && ['check', t('Continue adding this member'), () => addMember({ learner: member })],
    !member.isLearner && member !== leads && member.answers && ['cluster', t('Transfer leadership here'), () => giveLeadership(member, leads)],
    ['undo', t('Compact the history'), compact],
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

const ALARM_OF_CODE = { 'nospace-alarm': 'NOSPACE', 'corrupt-alarm': 'CORRUPT' };

function alarmButton(problems) {
  const alarm = problems.map(({ code }) => ALARM_OF_CODE[code]).find(Boolean);
  return alarm && state.session.administrator && button(t('Clear the alarm'), () => clearAlarm(alarm));
}

function compact() {
  const { revision } = state;
  openDialog(t('Compact the history?'), [
    h('p', {}, t('This deletes the older values of all keys, on all members. After that, you can only restore them from an archive.')),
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
      for (const raised of state.alarms.filter((each) => each.alarm === alarm)) await call('maintenance/alarm', { action: 'DEACTIVATE', ...raised });
      await refreshMembers().catch(toastError);
    },
  });
}
