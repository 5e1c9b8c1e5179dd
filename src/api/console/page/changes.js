// The list of changes below a prefix, with filters, and with the largest deletions first.

import { address } from './address.js';
import { ChangeLog, commonFolder } from './change_log.js';
import { h, memo } from './dom.js';
import { keyCommand, number, shellWord, size } from './format.js';
import { mayWrite, state } from './live.js';
import { commandLine } from './output.js';
import { counted, t } from './text.js';
import { parsePoint } from './times.js';
import { undoPrefix } from './undo.js';
import { loaded, View } from './view.js';
import { button, checkbox, field, keyName, textInput, timeAgo, verb, visibleText } from './widgets.js';

const FIRST_LINES = 20;
const MORE_LINES = 200;
const DELETIONS = 5;
const PAUSE_SECONDS = 60; // deletions that are further apart count as two

/** Joins the deletions by the next segment after `prefix` and by time. Returns the largest that have several keys. */
function largestDeletions(lines, prefix) {
  const all = [];
  const newest = new Map();
  for (const line of lines.filter(({ deleted }) => deleted > 0).reverse()) {
    const below = line.deletedBelow.startsWith(prefix) ? line.deletedBelow : prefix;
    const segment = below.slice(0, below.indexOf('/', Math.max(prefix.length, 1)) + 1);
    let deletion = newest.get(segment);
    if (!deletion || line.seconds - deletion.seconds > PAUSE_SECONDS) {
      deletion = { name: below, revision: line.revision, count: 0, users: new Set() };
      newest.set(segment, deletion);
      all.push(deletion);
    }
    Object.assign(deletion, { name: segment ? commonFolder(deletion.name, below) : prefix, count: deletion.count + line.deleted, seconds: line.seconds });
    if (line.user) deletion.users.add(line.user);
  }
  return all.filter(({ count }) => count > 1).sort((a, b) => b.count - a.count).slice(0, DELETIONS);
}

const origin = ({ revision, seconds }, users) => h('span', { class: 'soft' },
  users.map((user) => `${visibleText(user)} · `), seconds > 0 && [timeAgo(seconds), ' · '], t('revision {n}', { n: number(revision) }));

const undoButton = (label, prefix, revision) => mayWrite(prefix) && button(label, () => undoPrefix(prefix, revision - 1), { kind: 'quiet' });

const deletionItem = (deletion) => h('li', { key: deletion.revision, class: 'version' },
  h('a', { class: 'prefix-change', href: address(deletion.name, true) },
    h('span', { class: 'verb bad' }, t('deleted')),
    h('span', {}, keyName(deletion.name), ' ', h('strong', {}, counted(deletion.count, '{n} key', '{n} keys'))), origin(deletion, [...deletion.users])),
  undoButton(t('Undo…'), deletion.name, deletion.revision));

export class Changes extends View {
  filter = { since: '', user: '', deleted: false };
  shown = FIRST_LINES;
  selection = memo((lines, since, user, deleted) => this.select(lines, since, user.trim(), deleted));

  constructor(prefix) {
    super();
    this.prefix = prefix;
    this.log = new ChangeLog(prefix);
    this.data = this.source((signal, previous) => this.log.load(signal, previous), { follows: ({ key }) => key.startsWith(prefix) });
  }

  select(all, since, user, deleted) {
    let point;
    try {
      point = since.trim() === '' ? {} : parsePoint(since);
    } catch (error) {
      return { error };
    }
    const isEarlier = (line) => line.revision < point.revision || (line.seconds > 0 && line.seconds < point.seconds);
    const end = all.findIndex(isEarlier);
    const lines = all.slice(0, end < 0 ? all.length : end).filter((line) => (!deleted || line.deleted > 0) && (user === '' || line.user === user));
    return { lines, deletions: largestDeletions(lines, this.prefix), isComplete: end >= 0 };
  }

  /** A line for each revision: the deletion of a thousand keys is one thing to undo. */
  line(line) {
    const { count, deleted, created, bytes } = line;
    const key = deleted > 0 ? line.deletedKeys[0] : line.key;
    const isMixed = deleted > 0 && deleted < count;
    const others = (deleted || count) - 1;
    return h('li', { key: line.revision, class: 'version' },
      h('a', { class: 'prefix-change', href: address(key) },
        verb({ deleted, created: created === count }),
        h('span', {}, keyName(key.slice(this.prefix.length) || key), h('span', { class: 'soft' },
          others > 0 && [' ', counted(others, 'and {n} more key', 'and {n} more keys')],
          isMixed && ` · ${counted(count - deleted, '{n} key written', '{n} keys written')}`, deleted < count && ` · ${size(bytes)}`)),
        origin(line, line.user ? [line.user] : [])),
      undoButton(t('Undo from here'), this.prefix, line.revision));
  }

  footer(log, { lines, isComplete }) {
    if (lines.length > this.shown) return button(t('Show more'), () => (this.shown += MORE_LINES), { kind: 'quiet' });
    if (isComplete) return null;
    if (!log.hasOlder) return log.compacted > 0 && h('p', { class: 'soft' }, t('The changes up to revision {n} have been compacted.', { n: number(log.compacted) }));
    const lookBack = () => {
      this.log.steps = log.steps + 1;
      return this.data.refresh();
    };
    return h('p', { class: 'soft' }, t('This list goes back to revision {n}.', { n: number(log.from) }), ' ', button(t('Look further back'), lookBack, { kind: 'quiet' }));
  }

  list(log) {
    const { since, user, deleted } = this.filter;
    const selection = this.selection(log.lines, since, user, deleted);
    const { error, lines, deletions } = selection;
    if (error) return h('p', { class: 'problem' }, error.message);
    return [
      deletions.length > 0 && h('div', { class: 'deletions' }, h('h3', {}, t('Largest deletions')), h('ul', {}, deletions.map(deletionItem))),
      h('ol', { class: 'versions' }, lines.slice(0, this.shown).map((line) => this.line(line))),
      lines.length === 0 && h('p', { class: 'soft' }, t('No changes were found.')),
      this.footer(log, selection),
    ];
  }

  render() {
    const { filter } = this;
    const [since, user] = [filter.since.trim(), filter.user.trim()];
    const flags = [since && ` --since ${shellWord(since)}`, filter.deleted && ' --deleted', user && ` --by ${shellWord(user)}`].filter(Boolean).join('');
    return h('section', { class: 'change-list' }, h('h2', {}, t('Changes')),
      h('div', { class: 'filters' },
        field(t('Since'), textInput(filter, 'since', { required: false, placeholder: '2h, 10:30' })),
        state.session.authentication && state.session.administrator && field(t('User'), textInput(filter, 'user', { required: false })),
        checkbox(t('Only deletions'), filter.deleted, (isOn) => (filter.deleted = isOn))),
      loaded(this.data, (log) => this.list(log)),
      commandLine(keyCommand(`changes${flags}`, this.prefix)));
  }
}
