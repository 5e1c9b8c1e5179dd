// The server's list of problems, which `kvorumctl doctor` prints too. The server's texts are in English. In another
// language, each code has a general title and remedy, and the server's texts follow with the details.

import { h } from './dom.js';
import { state } from './live.js';
import { counted, t, translatedProblems } from './text.js';
import { tag, visibleText } from './widgets.js';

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
export function finding({ severity, what, code, member }) {
  const [title] = translatedProblems[code] ?? [];
  const name = state.members?.find(({ ID }) => ID === member)?.name;
  return h('p', { class: 'finding' }, tag(SEVERITIES[severity].label, kindOf(severity)), title
    ? h('span', {}, name && `${visibleText(name)}：`, title, h('small', { lang: 'en' }, withCommands(what)))
    : h('span', { lang: 'en' }, withCommands(what)));
}

const remedyLines = (remedy) => remedy.split('\n').map((line) => h('p', {}, withCode(line, /\B`([^`]+)`\B/)));

/** The problems of one cause, their remedy and their codes. `actions` are buttons, and `details` follow the findings. */
export function causeCard(problems, { actions = null, details = null } = {}) {
  const [{ severity, remedy = '', code, member }] = problems;
  const [, translated] = translatedProblems[code] ?? [];
  return h('article', { key: `${code} ${member}`, class: ['cause', kindOf(severity)] },
    problems.map(finding), details && h('div', { class: 'remedy' }, details),
    translated && h('div', { class: 'remedy' }, remedyLines(translated)),
    remedy && h('div', { class: ['remedy', translated && 'original'], lang: 'en' }, remedyLines(remedy)),
    h('footer', {}, actions, h('span', { class: 'soft codes' }, [...new Set(problems.map((problem) => problem.code))].join(', '))));
}

/** For each severity, the number of its groups. */
export const causeCounts = (groups) => Object.entries(SEVERITIES).map(([name, { kind, count }]) => {
  const n = groups.filter(([{ severity }]) => severity === name).length;
  return n > 0 && tag(count(n), kind);
});
