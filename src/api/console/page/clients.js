// Clients: which clients and key prefixes put the most load on this member.

import { call, fromBase64 } from './api.js';
import { commandLine, explain, fill, h, keyName, nothing, table, tag } from './dom.js';
import { number, size } from './format.js';
import { state } from './live.js';
import { counted, t } from './text.js';

const REFRESH_MS = 2000;
const SHOWN = 10; // by each measure
const NOTABLE_MEMORY_BYTES = 1000000;

const amount = (load, field) => Number(load[field] ?? 0);

/** The first loads by each of the fields in turn, each load once. */
function heaviest(loads, fields) {
  const isNotable = (load, field) => amount(load, field) > (field === 'memory_bytes' ? NOTABLE_MEMORY_BYTES : 0);
  return [...new Set(fields.flatMap((field) => loads.filter((load) => isNotable(load, field))
    .sort((a, b) => amount(b, field) - amount(a, field)).slice(0, SHOWN)))];
}

const percent = (share) => (share > 0 && share < 0.01 ? '<1%' : `${Math.round(100 * share)}%`);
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
  loads.map((load) => h('tr', {},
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

export class Clients {
  constructor() {
    this.body = h('div', { class: 'page-body' });
    this.element = h('div', { class: 'page' }, h('header', {}, h('h1', {}, t('Clients'))), this.body);
    if (!state.session.administrator) {
      fill(this.body, h('p', { class: 'soft' }, t('Only administrators can see the clients.')));
      return;
    }
    this.element.append(commandLine('kvorumctl top', t('The same for all members')));
    this.refresh();
  }

  end() {
    this.hasEnded = true;
    clearTimeout(this.timer);
  }

  /** One request is in flight at a time, because the member may be overloaded. */
  async refresh() {
    try {
      if (!document.hidden) this.render(await call('console/clients'));
    } catch (error) {
      fill(this.body, nothing(t('This cannot be shown'), explain(error)));
    }
    if (!this.hasEnded) this.timer = setTimeout(() => this.refresh(), REFRESH_MS);
  }

  render(report) {
    const clients = heaviest(report.clients ?? [], ['busy', 'refused_per_second', 'memory_bytes', 'total_written_bytes']);
    const prefixes = heaviest(report.prefixes ?? [], ['busy', 'total_written_bytes']);
    fill(this.body,
      h('section', { class: 'heaviest-clients' },
        h('h2', {}, t('Heaviest clients of {name}', { name: state.session.member_name })),
        h('p', { class: 'soft' }, t('Averages per second over the last {n} s. Clients hold {used} of memory, and may hold {limit}.', {
          n: Math.round(report.seconds ?? 0), used: size(report.memory_bytes), limit: size(report.memory_limit_bytes),
        })),
        clients.length === 0 ? nothing(t('No recent requests'), '')
          : loadTable(t('Client'), clients, [...RATES, [t('Memory'), 'memory_bytes', size]], clientDetails)),
      h('section', { class: 'heaviest-prefixes' }, h('h2', {}, t('Heaviest prefixes')),
        prefixes.length === 0 ? nothing(t('No recent requests'), '') : loadTable(t('Prefix'), prefixes, RATES, totalWritten)));
  }
}
