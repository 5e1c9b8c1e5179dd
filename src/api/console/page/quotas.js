// Prefix quotas. Administrators see all rules, and other users the nearly full prefixes that they may read.

import { address } from './address.js';
import { call, fromBase64, fromText } from './api.js';
import { h } from './dom.js';
import { number, percent, size } from './format.js';
import { query, state } from './live.js';
import { explain } from './messages.js';
import { counted, t } from './text.js';
import { measuredHeading } from './usage.js';
import { View } from './view.js';
import { keyName, meter, visibleText } from './widgets.js';

const EVERY_MS = 10000;
const NEARLY_FULL = 0.8;

const decode = ({ name, keys = 0, bytes = 0, share = 0 }) => ({ name: fromBase64(name), keys, bytes, share });

async function load(signal) {
  if (!state.session.administrator) {
    const { full_prefixes: full = [] } = await query('console/usage', { only_full_prefixes: true }, signal);
    return { rules: full.length > 0 ? [{ pattern: '', fullest: full.map(decode) }] : [] };
  }
  const { quotas = [], why_not_enforced: whyNot } = await call('console/quotas', {}, { signal });
  return { rules: quotas.map((rule) => ({ ...rule, fullest: (rule.fullest ?? []).map(decode) })), whyNot };
}

const overlaps = (a, b) => a.startsWith(b) || b.startsWith(a);

/** Whether a pattern, in which "*" stands for one path segment, can cover keys below `prefix`. */
function concerns(pattern, prefix) {
  const [wanted, parts] = [fromText(pattern).split('/'), prefix.split('/')];
  return overlaps(wanted.map((part, i) => (part === '*' ? parts[i] ?? '' : part)).join('/'), prefix);
}

/** The prefix's usage under the most specific rule for exactly that prefix, as [rule, line]. */
function ownUsage(rules, name, { keys, bytes }) {
  const parts = name.split('/');
  const order = ({ pattern }) => fromText(pattern).replaceAll('*', '\u0100');
  const [rule] = rules.filter(({ pattern }) => pattern !== '' && fromText(pattern).split('/').map((part, i) => (part === '*' ? parts[i] : part)).join('/') === name)
    .sort((a, b) => (order(a) < order(b) ? -1 : 1));
  const shareOf = (used, limit) => (limit > 0 ? used / limit : 0);
  return rule ? [rule, { name, keys, bytes, share: Math.max(shareOf(keys, rule.max_keys), shareOf(bytes, rule.max_bytes)) }] : [];
}

const moreLine = (count) => count > 0 && h('li', { class: 'soft' }, t('and {n} more', { n: number(count) }));

const prefixLine = ({ name, keys, bytes, share }) => h('li', { key: name },
  h('a', { href: address(name, true) }, keyName(name)),
  h('span', { class: 'remaining' },
    h('span', { class: 'count' }, `${counted(keys, '{n} key', '{n} keys')} · ${size(bytes)}`),
    meter(share, share >= 1 ? 'bad' : share >= NEARLY_FULL && 'warning'), h('span', { class: 'share' }, percent(share))));

const limitsOf = (rule) => [rule.max_bytes > 0 && size(rule.max_bytes), rule.max_keys > 0 && counted(rule.max_keys, '{n} key', '{n} keys')]
  .filter(Boolean).join(', ');

export class Quotas extends View {
  data = this.source(load, { everyMs: EVERY_MS, isCostly: true });

  /** The nearly full prefixes, for the problem that cannot name them. */
  renderFull() {
    const rules = this.data.value?.rules ?? [];
    const full = rules.flatMap(({ fullest }) => fullest).filter(({ share }) => share >= NEARLY_FULL);
    const count = rules.reduce((sum, rule) => sum + Number(rule.nearly_full ?? 0), 0);
    return full.length > 0 && h('ul', { class: 'quota-prefixes' }, full.map(prefixLine), moreLine(count - full.length));
  }

  /** The section for the keys below `prefix`, if there is a quota. The server lists only the fullest prefixes, so `usage` is this prefix's. */
  render(prefix, usage = null) {
    const { value, error } = this.data;
    const [ownRule, own] = value && usage ? ownUsage(value.rules, prefix, usage) : [];
    const narrowed = (rule) => {
      const fullest = rule.fullest.filter(({ name }) => overlaps(name, prefix));
      if (rule === ownRule) return { ...rule, fullest: fullest.length > 0 ? fullest : [own] };
      return { ...rule, fullest, more: rule.pattern.split('/').length > prefix.split('/').length ? rule.prefixes - rule.fullest.length : 0 };
    };
    const rules = (value?.rules ?? []).map(narrowed).filter(({ pattern, fullest }) => fullest.length > 0 || (pattern !== '' && concerns(pattern, prefix)));
    if (rules.length === 0 && (value || !error)) return null;
    return h('section', { class: 'quotas' }, measuredHeading(t('Prefix quotas'), this.data),
      !value && h('p', { class: 'soft' }, explain(error)),
      value?.whyNot && h('p', { class: 'problem', lang: 'en' }, visibleText(value.whyNot)),
      rules.map((rule) => h('div', { key: rule.pattern },
        rule.pattern && h('p', { class: 'soft' }, h('code', {}, visibleText(rule.pattern)), ' ',
          limitsOf(rule) ? t('is limited to {limits}', { limits: limitsOf(rule) }) : t('has no limit')),
        h('ul', { class: 'quota-prefixes' }, rule.fullest.map(prefixLine), moreLine(rule.more)))));
  }
}
