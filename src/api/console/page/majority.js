// Guidance during quorum loss.

import { commandLine, h, icon, visibleText } from './dom.js';
import { hexId, number, shellWord } from './format.js';
import { configFile, setting, state } from './live.js';
import { t } from './text.js';

const nameOf = (member) => visibleText(member.name) || hexId(member.ID);

/** Of the members that report, the one whose log is the newest. */
function newest(voters) {
  const reach = ({ report }) => [report.log?.last_term ?? report.term, report.log?.last_index ?? report.committed_index].map((n) => Number(n ?? 0));
  const whole = voters.filter(({ answers, report }) => answers && report && !report.log?.is_refilling && !report.log?.is_waiting);
  return whole.sort((a, b) => reach(b)[0] - reach(a)[0] || reach(b)[1] - reach(a)[1])[0];
}

const forceText = (member) => (configFile(member)
  ? t('{name} has the newest data. Add this line to {file}, start the member, and then remove the line:', { name: nameOf(member), file: visibleText(configFile(member)) })
  : t('{name} has the newest data. Start it once with this flag added, and after that as usual:', { name: nameOf(member) }));

export const majorityTitle = () => (state.service === 'down' ? t('The cluster has lost quorum') : t('The cluster may have lost quorum'));

export function lostMajority() {
  const voters = state.members.filter((member) => !member.isLearner);
  const missing = voters.filter((member) => !['well', 'catching up'].includes(member.state));
  const up = voters.length - missing.length;
  const best = newest(voters);
  const step = (title, ...content) => h('li', { class: 'current' }, h('h3', {}, title), content);
  const endpoints = voters.flatMap((member) => (member.clientURLs ?? []).slice(0, 1));
  return h('section', { class: 'lost-majority', role: 'alert' },
    h('h2', {}, icon('warning'), majorityTitle()),
    h('p', {}, t('{up} of {all} voters are available, and quorum needs {n}. Writes and linearizable reads fail.',
      { up: number(up), all: number(voters.length), n: number(state.quorum) })),
    h('ol', { class: 'steps' },
      step(t('Start {n} of these members again', { n: state.quorum - up }),
        h('ul', { class: 'examples' }, missing.map((member) =>
          h('li', {}, h('strong', {}, nameOf(member)), ' ', visibleText((member.peerURLs ?? []).join(' '))))),
        h('p', {}, t('Keep their data directories. The cluster then recovers automatically.'))),
      step(t('If they are running, check the network'),
        h('p', {}, t('This page shows only what {name} can reach. The other members may still have quorum among themselves.', { name: visibleText(state.session.member_name ?? '') })),
        commandLine(`kvorumctl endpoint status -w table --endpoints ${shellWord(endpoints.join(','))}`, t('Ask each member'))),
      step(t('Only if they are permanently lost: force a new cluster'),
        h('p', {}, t('The last writes may be lost. Stop all members, and make sure that the lost ones never start again.')),
        best && h('p', {}, t('Copy the data directory of {name} to a safe place.', { name: nameOf(best) })),
        h('p', {}, best ? forceText(best) : t('No reachable member has complete data. Restore a backup.')),
        best && commandLine(setting('force-new-cluster', 'true', best), t('Never leave this flag in a configuration file')),
        h('p', {}, t('Then add new members here, each with an empty data directory.')))));
}
