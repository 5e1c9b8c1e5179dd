// The list of changes below a prefix, with filters, and with the largest deletions first.

import { address } from './address.js';
import { fromBase64, toBase64 } from './api.js';
import { ChangeLog } from './change_log.js';
import { h, memo } from './dom.js';
import { keyCommand, number, shellWord, size } from './format.js';
import { mayWrite, query, state } from './live.js';
import { commandLine } from './output.js';
import { counted, t } from './text.js';
import { parsePoint } from './times.js';
import { undo, undoRevision } from './undo.js';
import { loaded, View } from './view.js';
import { bound, button, checkbox, field, keyName, textInput, timeAgo, verb, visibleUser } from './widgets.js';

const FIRST_LINES = 20;
const MORE_LINES = 200;
const TYPING_MS = 300;

const decodeDeletion = (deletion) => ({
  prefix: fromBase64(deletion.prefix),
  namespace: fromBase64(deletion.kubernetes_namespace),
  keys: Number(deletion.keys ?? 0),
  first: Number(deletion.first_revision),
  last: Number(deletion.last_revision),
  seconds: Number(deletion.unix_seconds ?? 0),
  user: deletion.user,
});

const origin = (revision, { seconds, user }) => h('span', { class: 'soft' },
  user && `${visibleUser(user)} · `, seconds > 0 && [timeAgo(seconds), ' · '], t('revision {n}', { n: number(revision) }));

const undoButton = (label, prefix, action) => mayWrite(prefix) && button(label, action, { kind: 'quiet' });

function deletionItem(deletion) {
  const { prefix, namespace, keys, first } = deletion;
  return h('li', { key: `${first} ${namespace} ${prefix}` },
    h('div', { class: 'version' },
      h('a', { class: 'prefix-change', href: address(prefix, keys !== 1) },
        h('span', { class: 'verb bad' }, t('deleted')),
        h('span', {}, namespace && `${t('Kubernetes namespace')} `, keyName(namespace || prefix), ' ', h('strong', {}, counted(keys, '{n} key', '{n} keys'))),
        origin(first, deletion)),
      !namespace && undoButton(t('Undo…'), prefix, () => undo(prefix, { deletions: [deletion], revision: first - 1 }))),
    namespace && commandLine(keyCommand(`rollback --to ${first - 1} --kubernetes-namespace`, namespace), t('Undo')));
}

const deletionList = ({ list, leftOut, from }) => (list.length > 0 || from > 0) && h('div', { class: 'deletions' },
  h('h3', {}, t('Largest deletions')), h('ul', {}, list.map(deletionItem)),
  leftOut > 0 && h('p', { class: 'soft' }, counted(leftOut, 'Not shown: {n} smaller deletion.', 'Not shown: {n} smaller deletions.')),
  from > 0 && h('p', { class: 'soft' }, t('This list goes back to revision {n}.', { n: number(from) })));

const pointOf = (since) => (since.trim() === '' ? {} : parsePoint(since));

export class Changes extends View {
  filter = { since: '', user: '', deleted: false };
  shown = FIRST_LINES;
  selection = memo((lines, since, user, deleted) => this.select(lines, since, user.trim(), deleted));

  constructor(prefix) {
    super();
    this.prefix = prefix;
    this.log = new ChangeLog(prefix);
    this.data = this.source((signal, previous) => this.log.load(signal, previous), { follows: ({ key }) => key.startsWith(prefix) });
    this.deletions = this.source((signal) => this.loadDeletions(signal), { isCostly: true, follows: ({ key, deleted }) => deleted && key.startsWith(prefix) });
  }

  async loadDeletions(signal) {
    const { revision = 0, seconds = 0 } = pointOf(this.filter.since);
    const request = { prefix: toBase64(this.prefix), from_revision: String(revision), from_unix_seconds: String(seconds), user: this.filter.user.trim() };
    const { deletions = [], left_out: leftOut, searched_from_revision: from } = await query('history/deletions', request, signal);
    return { list: deletions.map(decodeDeletion), leftOut, from };
  }

  /** Preselects the latest deletion of several keys, or else the state before the latest change. */
  async undo() {
    await this.deletions.refresh();
    const deletions = (this.deletions.value?.list ?? []).filter(({ keys, namespace }) => keys > 1 && !namespace).sort((a, b) => b.last - a.last);
    undo(this.prefix, { deletions, revision: (deletions[0]?.first ?? this.data.value?.lines[0]?.revision ?? 1) - 1 });
  }

  select(all, since, user, deleted) {
    let point;
    try {
      point = pointOf(since);
    } catch (error) {
      return { error };
    }
    const isEarlier = (line) => line.revision < point.revision || (line.seconds > 0 && line.seconds < point.seconds);
    const end = all.findIndex(isEarlier);
    const lines = all.slice(0, end < 0 ? all.length : end).filter((line) => (!deleted || line.deletedKeys.length > 0) && (user === '' || line.user === user));
    return { lines, isComplete: end >= 0 };
  }

  /** A line for each revision: the deletion of a thousand keys is one thing to undo. */
  line(line) {
    const { revision, count, bytes } = line;
    const [created, deleted] = [line.createdKeys.length, line.deletedKeys.length];
    const key = deleted > 0 ? line.deletedKeys[0] : line.key;
    const isMixed = deleted > 0 && deleted < count;
    const others = (deleted || count) - 1;
    return h('li', { key: revision, class: 'version' },
      h('a', { class: 'prefix-change', href: address(key) },
        verb({ deleted, created: created === count }),
        h('span', {}, keyName(key.slice(this.prefix.length) || key), h('span', { class: 'soft' },
          others > 0 && [' ', counted(others, 'and {n} more key', 'and {n} more keys')],
          isMixed && ` · ${counted(count - deleted, '{n} key written', '{n} keys written')}`, deleted < count && ` · ${size(bytes)}`)),
        origin(revision, line)),
      deleted === count ? undoButton(t('Undo…'), this.prefix, () => undoRevision(this.prefix, revision))
        : undoButton(t('Undo from here'), this.prefix, () => undo(this.prefix, { revision: revision - 1 })));
  }

  footer(log) {
    if (!log.hasOlder) return log.compacted > 0 && h('p', { class: 'soft' }, t('The changes up to revision {n} have been compacted.', { n: number(log.compacted) }));
    const lookBack = () => {
      this.log.steps = log.steps + 1;
      return this.data.refresh();
    };
    return h('p', { class: 'soft' }, t('This list goes back to revision {n}.', { n: number(log.from) }), ' ', button(t('Look further back'), lookBack, { kind: 'quiet' }));
  }

  list(log) {
    const { since, user, deleted } = this.filter;
    const { error, lines, isComplete } = this.selection(log.lines, since, user, deleted);
    if (error) return h('p', { class: 'problem' }, error.message);
    return [
      loaded(this.deletions, deletionList, t('Deleted keys cannot be shown')),
      h('ol', { class: 'versions' }, lines.slice(0, this.shown).map((line) => this.line(line))),
      lines.length === 0 && h('p', { class: 'soft' }, t('No changes were found.')),
      lines.length > this.shown && h('p', { class: 'soft' }, t('{shown} of {all}', { shown: number(this.shown), all: number(lines.length) }), ' ',
        button(t('Show more'), () => (this.shown += MORE_LINES), { kind: 'quiet' })),
      !isComplete && this.footer(log),
    ];
  }

  render() {
    const { filter } = this;
    const [since, user] = [filter.since.trim(), filter.user.trim()];
    const flags = [since && ` --since ${shellWord(since)}`, filter.deleted && ' --deleted', user && ` --by ${shellWord(user)}`].filter(Boolean).join('');
    const input = (name, options) => textInput(filter, name, { required: false, ...options, ...bound(filter, name, { input: () => this.deletions.reset(TYPING_MS) }) });
    return h('section', { class: 'change-list' }, h('h2', {}, t('Changes')),
      h('div', { class: 'filters' },
        field(t('Since'), input('since', { placeholder: '2h, 10:30' })),
        state.session.authentication && state.session.administrator && field(t('User'), input('user')),
        checkbox(t('Only deletions'), filter.deleted, (isOn) => (filter.deleted = isOn))),
      loaded(this.data, (log) => this.list(log)),
      commandLine(keyCommand(`changes${flags}`, this.prefix)));
  }
}
