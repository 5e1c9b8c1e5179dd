// Dialogs for the database: compaction, defragmentation and alarms.

import { call, LONG } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { number, shellWord, size } from './format.js';
import { isHere, state } from './live.js';
import { nameOf } from './membership.js';
import { toast } from './messages.js';
import { commandLine } from './output.js';
import { t } from './text.js';

/** A member can defragment only its own database, so the page shows the command for other members. */
export function defragment(member) {
  const { database_bytes: total = 0, database_bytes_in_use: used = 0 } = member.report ?? {};
  openDialog(t('Defragment the database of {name}', { name: nameOf(member) }), () => ({
    content: h('p', {}, t('This frees the disk space of deleted and compacted data, about {size}. The member stays available.', { size: size(total - used) })),
    command: `kvorumctl defrag --endpoints ${shellWord((member.clientURLs ?? [''])[0])}`,
    label: isHere(member) && t('Defragment'),
    submit: async () => {
      await call('maintenance/defragment', {}, LONG);
      toast(t('The database was defragmented.'));
    },
  }));
}

export function compact() {
  const { revision } = state;
  openDialog(t('Compact the history?'), () => ({
    effects: [{
      isDeletion: true,
      text: t('This deletes the values from before revision {n}, except the current ones, on all members. After that, you can only restore them from an archive.', { n: number(revision) }),
    }],
    confirmation: [commandLine(`kvorumctl compact ${revision}`), commandLine('kvorumctl defrag --cluster', t('Then free the disk space'))],
    label: t('Compact'),
    danger: true,
    submit: async () => {
      await call('kv/compaction', { revision: String(revision), physical: true }, LONG);
      toast(t('The history was compacted. Now defragment each member.'));
    },
  }));
}

export function clearAlarm(alarm) {
  openDialog(t('Clear the alarm?'), () => ({
    content: h('p', {}, t('The alarm is raised again if the cause has not been fixed.')),
    command: 'kvorumctl alarm disarm',
    label: t('Clear'),
    submit: async () => {
      for (const raised of state.alarms.filter((each) => each.alarm === alarm)) await call('maintenance/alarm', { action: 'DEACTIVATE', ...raised });
    },
  }));
}
