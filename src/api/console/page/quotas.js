// Prefix quotas. Administrators see all rules, and other users the nearly full prefixes that they may read.

import { address } from './address.js';
import { call, fromBase64, fromText } from './api.js';
import { h } from './dom.js';
import { percent, size } from './format.js';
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
    const full = (this.data.value?.rules ?? []).flatMap(({ fullest }) => fullest).filter(({ share }) => share >= NEARLY_FULL);
    return full.length > 0 && h('ul', { class: 'quota-prefixes' }, full.map(prefixLine));
  }

  /** The section for the keys below `prefix`, if there is a quota. */
  render(prefix) {
    const { value, error } = this.data;
    const rules = (value?.rules ?? []).map((rule) => ({ ...rule, fullest: rule.fullest.filter(({ name }) => overlaps(name, prefix)) }))
      .filter(({ pattern, fullest }) => fullest.length > 0 || (pattern !== '' && concerns(pattern, prefix)));
    if (rules.length === 0 && (value || !error)) return null;
    return h('section', { class: 'quotas' }, measuredHeading(t('Prefix quotas'), this.data),
      !value && h('p', { class: 'soft' }, explain(error)),
      value?.whyNot && h('p', { class: 'problem', lang: 'en' }, visibleText(value.whyNot)),
      rules.map((rule) => h('div', { key: rule.pattern },
        rule.pattern && h('p', { class: 'soft' }, h('code', {}, visibleText(rule.pattern)), ' ',
          limitsOf(rule) ? t('is limited to {limits}', { limits: limitsOf(rule) }) : t('has no limit')),
        h('ul', { class: 'quota-prefixes' }, rule.fullest.map(prefixLine)))));
  }
}
