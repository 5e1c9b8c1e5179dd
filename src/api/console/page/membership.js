// Adding, replacing and removing members, step by step, each with its command.

import { call } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { hexId, nameCommand, shellWord } from './format.js';
import { consoleOf, isCurrent, isHere, leader, sources, state } from './live.js';
import { toast } from './messages.js';
import { commandLine } from './output.js';
import { counted, t } from './text.js';
import { checkbox, field, icon, textInput, visibleText, warning } from './widgets.js';

const RETRY_MS = 1000;

/** The states in which a voter counts for the quorum. */
const VOTING_STATES = ['well', 'catching up', 'behind'];

export const nameOf = (member) => visibleText(member.name ?? '') || hexId(member.ID);

function checkCurrent() {
  if (!isCurrent()) throw new Error(t('The state of the cluster is unknown.'));
}

/** What the removal of a member means for the quorum, given the others' health. */
function consequence(member) {
  if (!isCurrent()) return warning(t('The state of the cluster is unknown.'));
  if (member.isLearner) return null;
  const voters = state.members.filter((each) => !each.isLearner && each.ID !== member.ID);
  const healthy = voters.filter((each) => VOTING_STATES.includes(each.state)).length;
  const spare = healthy - (Math.floor(voters.length / 2) + 1);
  if (spare < 0) return warning(t('The cluster would stop at once, with {healthy} of {all} voters working.', { healthy, all: voters.length }));
  return spare === 0 ? warning(t('After that, the cluster stops working if any member fails.'))
    : h('p', {}, counted(spare, 'After that, the cluster tolerates {n} failure.', 'After that, the cluster tolerates {n} failures.'));
}

const removal = (member) => ({
  effects: [{ isDeletion: true, text: t('{name} stops, and cannot join again with the same data directory.', { name: nameOf(member) }) }],
  confirmation: consequence(member),
  command: `kvorumctl member remove ${hexId(member.ID)}`,
  label: t('Remove {name}', { name: nameOf(member) }),
  danger: true,
  check: checkCurrent,
  submit: async () => {
    await call('cluster/member/remove', { ID: member.ID });
    toast(t('{name} was removed.', { name: nameOf(member) }));
  },
});

export function removeMember(member) {
  openDialog(t('Remove {name}?', { name: nameOf(member) }), () => removal(member));
}

function startCommand(added, name) {
  const [peer] = added.peerURLs ?? [''];
  const host = /^https?:\/\/(.+):\d+/.exec(peer)?.[1] ?? 'HOST'; // a Unix socket has none
  const members = (state.members ?? []).flatMap((member) => (member.peerURLs ?? []).map((each) => `${member.ID === added.ID ? name : member.name}=${each}`));
  const client = shellWord(`${location.protocol}//${host}:2379`);
  return [
    `kvorum --name ${shellWord(name)} --data-dir ${shellWord(`${name}.etcd`)}`,
    `--listen-peer-urls ${shellWord(peer)} --initial-advertise-peer-urls ${shellWord(peer)}`,
    `--listen-client-urls ${client} --advertise-client-urls ${client}`,
    `--initial-cluster ${shellWord(members.join(','))}`,
    '--initial-cluster-state existing',
  ].join(' \\\n  ');
}

/** Retries while the member catches up and the dialog is open. */
async function promote(member, task) {
  for (;;) {
    try {
      await call('cluster/member/promote', { ID: member.ID });
      return;
    } catch (error) {
      if (!/in sync/.test(error.message) || !task.isWatched()) throw error;
      task.progress = t('The new member has not caught up yet.');
      await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
      task.stop.signal.throwIfAborted();
    }
  }
}

/**
 * Guides the user through adding a member. The member joins as a learner, and has no vote until caught up, so the quorum is
 * never at risk. `learner` is an already added member. `replaced` is a member to remove at the end.
 */
export function addMember({ learner = null, replaced = null } = {}) {
  const values = { name: learner?.name ?? '', url: '' };
  let added = learner;
  let isRemovalConfirmed = false;

  const adding = () => ({
    content: [
      h('p', { class: 'soft' }, t('The new member does not vote until it has caught up, so the cluster is not at risk in the meantime.')),
      field(t('Name'), textInput(values, 'name', { placeholder: 'm4' })),
      field(t('Peer URL'), textInput(values, 'url', { type: 'url', placeholder: 'http://10.0.0.4:2380' }), t('The other members use this URL to reach the new member.')),
    ],
    command: nameCommand(`member add --peer-urls=${shellWord(values.url || 'URL')} --learner`, values.name || 'NAME'),
    label: t('Add'),
    staysOpen: true,
    submit: async () => {
      added = (await call('cluster/member/add', { peerURLs: [values.url.trim()], isLearner: true })).member;
      await sources.members.refresh();
    },
  });
  const starting = () => ({
    content: [
      commandLine(startCommand(added, values.name.trim() || 'NAME'), t('On the new machine, with an empty data directory')),
      location.protocol === 'https:' && h('p', { class: 'soft' }, t('The new member also needs certificates, like the other members.')),
      h('p', { class: 'soft waiting' }, t('Waiting for the member to start…')),
    ],
  });
  const promoting = (member) => ({
    command: `kvorumctl member promote ${hexId(member.ID)}`,
    label: t('Promote to voter'),
    staysOpen: Boolean(replaced),
    submit: async (task) => {
      await promote(member, task);
      await sources.members.refresh();
      toast(t('{name} is now a member.', { name: nameOf(member) }));
    },
  });
  // This step can appear at any moment, so a click that was meant for the promotion must not remove a member.
  const removing = () => ({
    ...removal(replaced),
    content: checkbox(t('Remove {name} now', { name: nameOf(replaced) }), isRemovalConfirmed, (isOn) => (isRemovalConfirmed = isOn)),
    check: () => {
      if (!isRemovalConfirmed) throw new Error(t('Tick the box to confirm the removal.'));
      checkCurrent();
    },
  });
  const steps = [
    [t('Add the member to the cluster'), adding],
    [t('Start the member'), starting],
    [t('Promote to voter'), promoting],
    ...(replaced ? [[t('Remove {name}', { name: nameOf(replaced) }), removing]] : []),
  ];

  openDialog(replaced ? t('Replace {name}', { name: nameOf(replaced) }) : t('Add a member'), () => {
    const member = added && state.members?.find(({ ID }) => ID === added.ID);
    const current = !added ? 0 : !member?.name ? 1 : member.isLearner ? 2 : 3;
    const step = steps[current]?.[1](member) ?? {};
    return {
      ...step,
      content: h('ol', { class: 'steps' }, steps.map(([title], i) => h('li', { class: [i < current && 'done', i === current && 'current'] },
        h('h3', {}, i < current && icon('check'), title), i === current && step.content))),
    };
  }, { wide: true });
}

/** Only the leader can transfer leadership. */
export function giveLeadership(member) {
  openDialog(t('Make {name} the leader?', { name: nameOf(member) }), () => {
    const leads = isCurrent() && leader();
    const [url] = (leads && leads.clientURLs) || [];
    const href = leads && !isHere(leads) && consoleOf(leads, '#/cluster');
    return {
      content: [
        h('p', {}, t('Writes pause for a moment, but none is lost.')),
        !leads && warning(isCurrent() ? t('The cluster has no leader.') : t('The state of the cluster is unknown.')),
        leads && !isHere(leads) && h('p', {}, t('Only the leader can do this:'), ' ',
          href ? h('a', { href }, t('open the console of {name}', { name: nameOf(leads) })) : nameOf(leads)),
      ],
      command: `kvorumctl move-leader ${hexId(member.ID)}${url ? ` --endpoints ${shellWord(url)}` : ''}`,
      label: leads && isHere(leads) && t('Transfer leadership here'),
      submit: () => call('maintenance/transfer-leadership', { targetID: member.ID }),
    };
  });
}
