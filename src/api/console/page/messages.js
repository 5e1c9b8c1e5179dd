// Messages, and tasks that outlive the dialog or view that started them.

import { ApiError, login, Unreachable } from './api.js';
import { refreshAll } from './data.js';
import { h, mount, redraw } from './dom.js';
import { t } from './text.js';
import { button, iconButton } from './widgets.js';

const SHOWN_MS = 5000;
const SHOWN_WITH_ACTION_MS = 15000;
const MAX_MESSAGES = 5;

let messages = [];
let lastId = 0;
const tasks = new Set();

function dismiss(message) {
  messages = messages.filter((each) => each !== message);
  redraw();
}

/** Shows a message for a few seconds. A failure (`bad`) stays until the user closes the message. */
export function toast(text, { bad = false, action = null, label = '' } = {}) {
  const message = { id: (lastId += 1), text, bad, action, label };
  messages = [...messages.filter((each) => each.text !== text), message];
  if (messages.length > MAX_MESSAGES) dismiss(messages.find((each) => !each.bad && each !== message) ?? messages[0]);
  if (!bad) setTimeout(() => dismiss(message), action ? SHOWN_WITH_ACTION_MS : SHOWN_MS);
  redraw();
}

const EXPLAINED = [
  [/permission denied/, t('Your roles do not allow this.')],
  [/invalid auth token/, t('Your session has expired.')],
  [/no space|mvcc: database space exceeded/, t('The database is full: see the alarm under Cluster.')],
  [/the member does not answer/, t('The member is unreachable.')],
  [/no leader|leader changed|timed out/, t('The cluster has no leader at the moment. Try again in a second.')],
  [/required revision has been compacted/, t('This part of the history has been compacted.')],
  [/required revision is a future revision/, t('This revision does not exist yet.')],
  [/user name already exists/, t('A user with this name already exists.')],
  [/role name already exists/, t('A role with this name already exists.')],
  [/user name not found/, t('This user does not exist.')],
  [/role name not found/, t('This role does not exist.')],
  [/invalid auth management/, t('The user root and its role root have to stay while authentication is on.')],
  [/request is too large|larger than max/, t('This is larger than the member accepts (max-request-bytes).')],
  [/requested lease not found/, t('This lease has ended')],
  [/too many requests/, t('The member is overloaded. Try again in a moment.')],
];

/** Explains an error to a user who does not know the API. */
export function explain(error) {
  return EXPLAINED.find(([pattern]) => pattern.test(error.message))?.[1]
    ?? (error instanceof ApiError ? t('{reason}', { reason: error.message.replace(/^(etcdserver|kvorum): /, '') }) : error.message);
}

/** An action in progress. The work may set `progress`, a text that the user sees meanwhile and after a failure. */
export class Task {
  progress = '';

  /** While `isWatched()` holds, a dialog shows the task. Otherwise the messages do. */
  constructor(title, { isWatched = () => false, onlyReads = false } = {}) {
    Object.assign(this, { id: (lastId += 1), title, isWatched, onlyReads, stop: new AbortController() });
  }

  /** Runs `work(task)`, and reloads the views. Returns whether the work has succeeded; if not, `failure` has the reason. */
  async run(work) {
    tasks.add(this);
    redraw();
    try {
      await work(this);
      return true;
    } catch (error) {
      const isUncertain = !this.onlyReads && (error instanceof Unreachable || /timed out/.test(error.message));
      this.failure = [explain(error), isUncertain && t('The last request may still have taken effect.'), !this.onlyReads && this.progress]
        .filter(Boolean).join(' ');
      if (!this.isWatched() && !this.stop.signal.aborted) toast(t('"{action}" failed: {reason}', { action: this.title, reason: this.failure }), { bad: true });
      return false;
    } finally {
      tasks.delete(this);
      if (!this.onlyReads) refreshAll();
      redraw();
    }
  }
}

/** The titles of the running tasks. */
export const taskTitles = () => [...tasks].map(({ title }) => title);

const renderMessage = (message) => h('div', { key: message.id, class: ['message', message.bad && 'bad'] },
  h('span', {}, message.text),
  message.action && button(message.label, () => {
    dismiss(message);
    return message.action();
  }, { kind: 'quiet' }),
  iconButton('close', t('Close'), () => dismiss(message)));

const renderTask = (task) => h('div', { key: task.id, class: 'message task' },
  h('span', {}, `${task.title}… `, h('span', { 'aria-live': 'off' }, task.progress)),
  task.onlyReads && button(t('Cancel'), () => task.stop.abort(), { kind: 'quiet' }));

mount(document.getElementById('messages'), () => [[...tasks].filter((task) => !task.isWatched()).map(renderTask), messages.map(renderMessage)]);

login.addEventListener('cleared', () => {
  messages = [];
  for (const { title, onlyReads, stop } of tasks) {
    stop.abort();
    const text = t('"{action}" was cancelled, because the login has ended.', { action: title });
    toast(onlyReads ? text : `${text} ${t('The action may have taken effect, fully or in part.')}`, { bad: true });
  }
  tasks.clear();
});
