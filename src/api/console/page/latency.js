// The latency of each member's requests, and where a write spends its time, as in `kvorumctl top`.

import { h } from './dom.js';
import { milliseconds } from './format.js';
import { isCurrent, state } from './live.js';
import { t } from './text.js';
import { table, visibleText } from './widgets.js';

const STAGES = [['admission', t('Admission')], ['wal', t('WAL')], ['replication', t('Replication')], ['apply', t('Applying')]];

const time = (seconds) => milliseconds(1000 * (seconds ?? 0));
const swatch = (i) => h('span', { class: `swatch line-${i + 1}` });

function row({ ID, name, report }) {
  const { mean_read: read, mean_write: stages = {} } = report.vitals.latency;
  const write = STAGES.reduce((sum, [stage]) => sum + (stages[stage] ?? 0), 0);
  return h('tr', { key: ID },
    h('td', {}, h('strong', {}, visibleText(name))),
    h('td', { 'data-label': t('Read') }, time(read)),
    h('td', { 'data-label': t('Write') }, h('span', { class: 'remaining' },
      write > 0 && h('span', { class: 'stages' }, STAGES.map(([stage], i) => h('span', { class: `line-${i + 1}`, vars: { share: (stages[stage] ?? 0) / write } }))),
      time(write))),
    STAGES.map(([stage, label]) => h('td', { 'data-label': label }, write > 0 && !stages[stage] ? '0 ms' : time(stages[stage]))));
}

/** Members of etcd and of earlier releases report no latency. */
export function latencySection() {
  const members = (state.members ?? []).filter(({ report }) => report?.vitals?.latency);
  return isCurrent() && members.length > 0 && h('section', { class: 'latency' }, h('h2', {}, t('Latency')),
    h('p', { class: 'soft' }, t('Averages over the last 20 s. The four stages add up to the time of a write.')),
    table([t('Name'), t('Read'), t('Write'), ...STAGES.map(([, label], i) => h('th', { scope: 'col' }, swatch(i), label))], members.map(row)));
}
