// Numbers, sizes and times as people read them.

import { fromText, now, toText } from './api.js';
import { counted, t } from './text.js';

export { number } from './text.js';

const locale = document.documentElement.lang;

/** As the tools write a size (src/base/human_bytes.h): "25 kB", "2.1 GB". */
export function size(bytes) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];
  let value = Math.max(0, Number(bytes ?? 0));
  if (value < 10) return `${Math.round(value)} B`;
  let unit = 0;
  for (; value >= 1000; value /= 1000) unit += 1;
  value = Math.round(value * 10) / 10;
  // The tools round a half to the even number.
  return `${value < 10 ? value.toFixed(1) : value % 2 === 0.5 ? Math.floor(value) : Math.round(value)} ${units[unit]}`;
}

export function duration(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  if (whole < 60) return t('{n} s', { n: whole });
  if (whole < 3600) return t('{n} min', { n: Math.floor(whole / 60) });
  if (whole < 48 * 3600) return t('{n} h', { n: Math.floor(whole / 3600) });
  return t('{n} days', { n: Math.floor(whole / 86400) });
}

/** To the second: "1 h 59 min 58 s". */
export function exactDuration(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  const [days, hours, minutes] = [Math.floor(whole / 86400), Math.floor(whole / 3600) % 24, Math.floor(whole / 60) % 60];
  return [
    days > 0 && counted(days, '{n} day', '{n} days'), hours > 0 && t('{n} h', { n: hours }), minutes > 0 && t('{n} min', { n: minutes }),
    (whole % 60 > 0 || whole === 0) && t('{n} s', { n: whole % 60 }),
  ].filter(Boolean).join(' ');
}

export function milliseconds(value) {
  if (!value) return '–'; // nothing happened
  return value >= 1000 ? `${Number((value / 1000).toPrecision(2))} s` : `${value >= 100 ? Math.round(value) : Number(value.toPrecision(2))} ms`;
}

/** Rounds down, like the server. */
export const percent = (share) => (share > 0 && share < 0.01 ? '<1%' : `${Math.floor(100 * share + 1e-9)}%`);

/** How long ago a time in seconds since 1970 was. */
export function ago(unixSeconds) {
  const seconds = now() - Number(unixSeconds);
  return seconds < 5 ? t('just now') : t('{time} ago', { time: duration(seconds) });
}

let clockFormat = null; // slow to create

export function clock(unixSeconds) {
  clockFormat ??= new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'medium' });
  return clockFormat.format(Number(unixSeconds ?? 0) * 1000);
}

/** The ids of members and leases, which are 64 bits long, as etcdctl prints them. */
export const hexId = (id) => BigInt.asUintN(64, BigInt(id ?? 0)).toString(16);

/** Quotes a word for the shell. */
export function shellWord(text) {
  if (/^(?!=)[\w@%+=:,./-]+$/.test(text)) return text;
  return /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text) ? shellBytes(fromText(text)) : `'${text.replaceAll("'", "'\\''")}'`;
}

const shellBytes = (binary) => `$'${binary.replace(/[^\x20-\x7e]|['\\!]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)}'`;

/** The same for a key, which may be binary. */
function shellKey(key) {
  const text = toText(key);
  return text === null ? shellBytes(key) : shellWord(text);
}

/** A kvorumctl command with keys as arguments. A key may start with a dash. */
export function keyCommand(command, ...keys) {
  return ['kvorumctl', command, ...(keys.some((key) => key.startsWith('-')) ? ['--'] : []), ...keys.map(shellKey)].join(' ');
}

/** The same about names of users, roles and members, which are text. */
export const nameCommand = (command, ...names) => keyCommand(command, ...names.map(fromText));
