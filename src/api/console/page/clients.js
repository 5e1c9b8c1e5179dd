// Clients: which clients and key prefixes put the most load on this member.

import { call, fromBase64 } from './api.js';
import { h } from './dom.js';
import { number, percent, size } from './format.js';
import { state } from './live.js';
import { commandLine } from './output.js';
import { consoleLinks } from './status.js';
import { counted, t } from './text.js';
import { loaded, page, View } from './view.js';
import { keyName, nothing, table, tag, visibleText } from './widgets.js';

const EVERY_MS = 2000;
const SHOWN = 10; // by each measure
const NOTABLE_MEMORY_BYTES = 1000000;

const amount = (load, field) => Number(load[field] ?? 0);

/** The first loads by each of the fields in turn, each load once. */
function heaviest(loads, fields) {
  const isNotable = (load, field) => amount(load, field) > (field === 'memory_bytes' ? NOTABLE_MEMORY_BYTES : 0);
  return [...new Set(fields.flatMap((field) => loads.filter((load) => isNotable(load, field))
    .sort((a, b) => amount(b, field) - amount(a, field)).slice(0, SHOWN)))];
}

const rate = (value) => (value > 0 && value < 9.95 ? Math.max(value, 0.1).toFixed(1) : number(Math.round(value)));

// [heading, field, format]
const RATES = [
  [t('Busy'), 'busy', percent],
  [t('Requests'), 'requests_per_second', rate],
  [t('Written'), 'written_bytes_per_second', size],
  [t('Sent'), 'sent_bytes_per_second', size],
  [t('Delayed'), 'delayed_per_second', rate],
  [t('Refused'), 'refused_per_second', (value) => (value > 0 ? tag(rate(value), 'bad') : '0')],
];

const loadTable = (heading, loads, columns, describe) => table([heading, ...columns.map(([label]) => label)],
  loads.map((load) => h('tr', { key: load.name },
    h('td', { class: 'load-name' }, h('div', {}, keyName(fromBase64(load.name)), describe(load))),
    columns.map(([label, field, format]) => h('td', { 'data-label': label }, format(amount(load, field)))))));

const detail = (...parts) => h('small', { class: 'soft' }, parts);

const totalWritten = (load) => amount(load, 'total_written_bytes') > 0
  && detail(t('{size} written in total', { size: size(load.total_written_bytes) }));

const clientDetails = (client) => [
  Boolean(client.prefix) && detail(t('Main prefix'), ' ', keyName(fromBase64(client.prefix))),
  detail(counted(client.connections ?? 0, '{n} connection', '{n} connections'), client.address ? ` · ${client.address}` : ''),
  totalWritten(client),
];

function lists(report) {
  const clients = heaviest(report.clients ?? [], ['busy', 'refused_per_second', 'memory_bytes', 'total_written_bytes']);
  const prefixes = heaviest(report.prefixes ?? [], ['busy', 'refused_per_second', 'total_written_bytes']);
  return [
    h('section', { class: 'heaviest-clients' },
      h('h2', {}, t('Heaviest clients of {name}', { name: visibleText(state.session.member_name) })),
      h('p', { class: 'soft' }, t('Averages per second over the last {n} s. Clients hold {used} of memory, and may hold {limit}.', {
        n: Math.round(report.seconds ?? 0), used: size(report.memory_bytes), limit: size(report.memory_limit_bytes),
      })),
      clients.length === 0 ? nothing(t('No recent requests'), '') : loadTable(t('Client'), clients, [...RATES, [t('Memory'), 'memory_bytes', size]], clientDetails)),
    h('section', { class: 'heaviest-prefixes' }, h('h2', {}, t('Heaviest prefixes')),
      prefixes.length === 0 ? nothing(t('No recent requests'), '') : loadTable(t('Prefix'), prefixes, RATES, totalWritten)),
  ];
}

export class Clients extends View {
  data = this.source((signal) => (state.session.administrator ? call('console/clients', {}, { signal }) : {}), { everyMs: EVERY_MS });

  render() {
    const { administrator } = state.session;
    return page(t('Clients'), { head: administrator && h('p', { class: 'soft' }, consoleLinks(t('The clients of other members:'))) },
      administrator ? loaded(this.data, lists) : h('p', { class: 'soft' }, t('Only administrators can see the clients.')),
      administrator && commandLine('kvorumctl top', t('The same for all members')));
  }
}
