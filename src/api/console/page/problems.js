// The server's list of problems, which `kvorumctl doctor` prints too. The page adds no advice of its own. The texts are in English.

import { h, tag, visibleText } from './dom.js';
import { counted, t } from './text.js';

const SEVERITIES = {
  critical: { label: t('critical'), kind: 'bad', count: (n) => counted(n, '{n} critical problem', '{n} critical problems') },
  warning: { label: t('warning'), kind: 'warning', count: (n) => counted(n, '{n} warning', '{n} warnings') },
  note: { label: t('note'), kind: '', count: (n) => counted(n, '{n} note', '{n} notes') },
};

/** The class that gives an element the colour of a severity. */
export const kindOf = (severity) => SEVERITIES[severity].kind;

/** Shows the parts that `pattern` captures as code. */
const withCode = (text, pattern) => visibleText(text).split(pattern).map((part, i) => (i % 2 === 1 ? h('code', {}, part) : part));

/** For a sentence that contains users' text, such as a member's name. Only commands become code; other backticks stay. */
export const withCommands = (text) => withCode(text, /`(kvorum(?:ctl|utl)? [^`]+)`/);

/** The server's groups of problems with one cause, the most severe first. */
export function byCause(problems) {
  const groups = new Map();
  for (const problem of problems) {
    const cause = problem.group || problem;
    groups.set(cause, [...(groups.get(cause) ?? []), problem]);
  }
  return [...groups.values()];
}

/** One line of a group: the severity, and what is wrong. */
export const finding = ({ severity, what }) =>
  h('p', { class: 'finding' }, tag(SEVERITIES[severity].label, kindOf(severity)), h('span', { lang: 'en' }, withCommands(what)));

/** The problems of one cause, their remedy and their codes. `actions` are buttons. */
export function causeCard(problems, actions = null) {
  const [{ severity, remedy = '' }] = problems;
  return h('article', { class: ['cause', kindOf(severity)] },
    problems.map(finding),
    h('div', { class: 'remedy', lang: 'en' }, remedy.split('\n').map((line) => h('p', {}, withCode(line, /\B`([^`]+)`\B/)))),
    h('footer', {}, actions, h('span', { class: 'soft codes' }, [...new Set(problems.map(({ code }) => code))].join(', '))));
}

/** For each severity, the number of its groups. */
export const causeCounts = (groups) => Object.entries(SEVERITIES).map(([name, { kind, count }]) => {
  const n = groups.filter(([{ severity }]) => severity === name).length;
  return n > 0 && tag(count(n), kind);
});
