// Adding, replacing and removing members, step by step, each with its command.

import { call } from './api.js';
import { button, commandLine, explain, field, fill, h, icon, openDialog, toast, submitButton } from './dom.js';
import { hexId, nameCommand, shellWord } from './format.js';
import { live, refreshMembers, state } from './live.js';
import { counted, t } from './text.js';

const RETRY_MS = 1000;

/**
 * Guides the user through adding a member. The member joins as a learner, and has no vote until caught up, so the quorum is
 * never at risk. `learner` is an already added member. `replaced` is a member to remove at the end.
 */
export function addMember({ learner = null, replaced = null } = {}) {
  const steps = h('ol', { class: 'steps' });
  const name = h('input', { autocomplete: 'off', spellcheck: 'false', required: true, autofocus: true, placeholder: 'm4' });
  const url = h('input', { type: 'url', autocomplete: 'off', spellcheck: 'false', required: true, placeholder: 'http://10.0.0.4:2380' });
  let added = learner;
  let newName = learner?.name || 'NAME';

  const now = () => added && state.members?.find((member) => member.ID === added.ID);
  const step = (title, isDone, isCurrent, ...content) =>
    h('li', { class: [isDone && 'done', isCurrent && 'current'] }, h('h3', {}, isDone && icon('check'), title), isCurrent && content);

  const add = async () => {
    try {
      const answer = await call('cluster/member/add', { peerURLs: [url.value.trim()], isLearner: true });
      added = answer.member;
      newName = name.value.trim();
      await refreshMembers();
      render();
    } catch (error) {
      dialog.showProblem(explain(error));
    }
  };

  const startCommand = () => {
    const [peer] = added.peerURLs ?? [''];
    let host = 'HOST';
    try {
      host = new URL(peer).hostname;
    } catch {
      // A Unix socket has none.
    }
    const members = (state.members ?? []).flatMap((member) =>
      (member.peerURLs ?? []).map((each) => `${member.ID === added.ID ? newName : member.name}=${each}`));
    const client = shellWord(`${location.protocol}//${host}:2379`);
    return `kvorum --name ${shellWord(newName)} --data-dir ${shellWord(`${newName}.etcd`)} \\\n  --listen-peer-urls ${shellWord(peer)} --initial-advertise-peer-urls ${shellWord(peer)} \\\n  --listen-client-urls ${client} --advertise-client-urls ${client} \\\n  --initial-cluster ${shellWord(members.join(','))} \\\n  --initial-cluster-state existing`;
  };

  const promote = async () => {
    dialog.showProblem('');
    try {
      await call('cluster/member/promote', { ID: added.ID });
      await refreshMembers();
      render();
    } catch (error) {
      const isEarly = /in sync/.test(error.message);
      dialog.showProblem(isEarly ? t('The new member has not caught up yet. Trying again…') : explain(error));
      if (isEarly) setTimeout(() => dialog.open && promote(), RETRY_MS);
    }
  };

  const render = () => {
    const member = now();
    const isStarted = Boolean(member?.name);
    const isVoter = Boolean(member && !member.isLearner);
    fill(steps,
      step(t('Add the member to the cluster'), added, !added,
        h('p', { class: 'soft' }, t('The new member does not vote until it has caught up, so the cluster is not at risk in the meantime.')),
        field(t('Name'), name), field(t('Peer URL'), url, t('The other members use this URL to reach the new member.')),
        commandLine(() => nameCommand(`member add --peer-urls=${shellWord(url.value || 'URL')} --learner`, name.value || 'NAME'), undefined, [name, url]),
        submitButton(t('Add'))),
      step(t('Start the member'), isStarted, added && !isStarted,
        commandLine(added ? startCommand() : '', t('On the new machine, with an empty data directory')),
        location.protocol === 'https:' && h('p', { class: 'soft' }, t('The new member also needs certificates, like the other members.')),
        h('p', { class: 'soft waiting' }, t('Waiting for the member to start…'))),
      step(t('Promote to voter'), isVoter, isStarted && !isVoter,
        commandLine(added ? `kvorumctl member promote ${hexId(added.ID)}` : ''),
        button(t('Promote to voter'), promote, { kind: 'primary' })),
      replaced && step(t('Remove {name}', { name: replaced.name }), false, isVoter,
        commandLine(`kvorumctl member remove ${hexId(replaced.ID)}`),
        button(t('Remove {name}', { name: replaced.name }), () => remove(replaced).then(() => dialog.close(), (error) => dialog.showProblem(explain(error))), { kind: 'danger' })));
    if (isVoter && !replaced && dialog.open) {
      toast(t('{name} is now a member.', { name: member.name }));
      dialog.close();
    }
  };

  const title = replaced ? t('Replace {name}', { name: replaced.name }) : t('Add a member');
  const dialog = openDialog(title, steps, { wide: true, submit: () => add().then(() => false) });
  live.addEventListener('members', onMembers);
  dialog.addEventListener('close', () => live.removeEventListener('members', onMembers));
  function onMembers() {
    if (added) render();
  }
  render();
  name.focus();
}

async function remove(member) {
  await call('cluster/member/remove', { ID: member.ID });
  toast(t('{name} was removed.', { name: member.name || hexId(member.ID) }));
  await refreshMembers();
}

export function removeMember(member) {
  const voters = state.members.filter((each) => !each.isLearner && each.ID !== member.ID).length;
  const spare = Math.ceil(voters / 2) - 1;
  openDialog(t('Remove {name}?', { name: member.name || hexId(member.ID) }), [
    h('p', {}, t('The member stops, and cannot join again with the same data directory.')),
    !member.isLearner && h('p', {}, spare > 0 ? counted(spare, 'After that, the cluster tolerates {n} failure.', 'After that, the cluster tolerates {n} failures.')
      : t('After that, the cluster stops working if any member fails.')),
    commandLine(`kvorumctl member remove ${hexId(member.ID)}`),
  ], { actions: [submitButton(t('Remove'), { danger: true })], submit: () => remove(member) });
}

/** Only the leader can transfer leadership. */
export function giveLeadership(member, leads) {
  const isHere = leads?.name === state.session.member_name;
  const [url] = leads?.clientURLs ?? [];
  openDialog(t('Make {name} the leader?', { name: member.name }), [
    h('p', {}, t('Writes pause for a moment, but none is lost.')),
    commandLine(`kvorumctl move-leader ${hexId(member.ID)}${url ? ` --endpoints ${shellWord(url)}` : ''}`),
    !isHere && url && leads.report && h('p', {}, t('Only the leader can do this:'), ' ', h('a', { href: `${url}/console/#/cluster` }, t('open the console of {name}', { name: leads.name }))),
  ], isHere ? {
    actions: [submitButton(t('Transfer leadership here'))],
    submit: async () => {
      await call('maintenance/transfer-leadership', { targetID: member.ID });
      await refreshMembers();
    },
  } : {});
}
