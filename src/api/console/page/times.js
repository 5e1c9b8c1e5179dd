// Reads a time as people write it. The forms are those of the tools (src/base/config/time_text.cc).

import { now } from './api.js';
import { t } from './text.js';

const UNITS = [
  [/^s(ec(ond)?s?)?$/, 1], [/^m(in(ute)?s?)?$/, 60], [/^h((ou)?rs?)?$/, 3600], [/^d(ays?)?$/, 86400], [/^w((ee)?ks?)?$/, 7 * 86400],
];
const AGE_PART = /(\d+(?:\.\d+)?) *([a-z]+) */g;
const MOMENT = new RegExp([
  /^(?:(?<word>today|yesterday)|(?<year>\d{4})-(?<month>\d\d?)-(?<day>\d\d?))?/,
  /(?:(?:^|t| +)(?<hour>[01]?\d|2[0-3]):(?<minute>[0-5]\d)(?::(?<second>[0-5]\d)(?:[.,]\d+)?)?)?/,
  / *(?<utc>z|utc|gmt)?(?:(?<sign>[+-])(?<zoneHour>\d\d?)(?::?(?<zoneMinute>[0-5]\d))?)?$/,
].map(({ source }) => source).join(''));

/** "15m", "1h30m", "2 days ago". Returns seconds, or NaN. */
function parseAge(text) {
  const age = text.replace(/ ago$/, '');
  if (age === '' || age.replace(AGE_PART, '') !== '') return NaN;
  return [...age.matchAll(AGE_PART)].reduce((sum, [, count, unit]) => sum + count * UNITS.find(([pattern]) => pattern.test(unit))?.[1], 0);
}

/** "10:30", "yesterday 23:50", "2026-05-01T10:30+02:00". Returns Unix seconds, or NaN. */
function parseMoment(text) {
  const { word, year, month, day, hour, minute = 0, second = 0, utc, sign, zoneHour = 0, zoneMinute = 0 } = MOMENT.exec(text)?.groups ?? {};
  if (!word && !year && !hour) return NaN;
  const fixed = (sign === '-' ? -60 : 60) * (zoneHour * 60 + Number(zoneMinute));
  const offsetAt = (seconds) => (utc || sign ? fixed : -60 * new Date(seconds * 1000).getTimezoneOffset());
  const today = new Date((now() + offsetAt(now()) - (word === 'yesterday' ? 86400 : 0)) * 1000);
  const date = year ? [year, month - 1, Number(day)] : [today.getUTCFullYear(), today.getUTCMonth(), today.getUTCDate()];
  const civil = new Date(Date.UTC(...date, hour ?? 0, minute, second));
  if (civil.getUTCMonth() !== date[1]) return NaN;
  const seconds = civil / 1000;
  const moments = [...new Set([-86400, 86400].map((shift) => seconds - offsetAt(seconds + shift)))].filter((each) => each + offsetAt(each) === seconds);
  if (moments.length !== 1) throw new Error(t('This time falls in a daylight saving time change. Add the UTC offset, such as +02:00.'));
  return moments[0];
}

/** Returns { revision } for a number, and { seconds } (Unix time) for a time or an age. Throws an error that names the forms. */
export function parsePoint(input) {
  const text = input.normalize('NFKC').trim();
  const revision = /^\d+([, ]\d{3})*$/.test(text) && Number(text.replace(/\D/g, ''));
  if (Number.isSafeInteger(revision) && revision > 0) return { revision };
  const age = /^\d+M( |$)/.test(text) ? NaN : parseAge(text.toLowerCase()); // "M" may mean months
  const seconds = Number.isNaN(age) ? parseMoment(text.toLowerCase()) : now() - age;
  if (Number.isNaN(seconds)) throw new Error(t('Enter a revision, a time such as 10:30 or 2026-05-01 10:30, or an age such as 15m.'));
  if (seconds > now() + 1) throw new Error(t('This time is in the future. For the day before, write "yesterday 23:50".'));
  return { seconds: Math.max(0, Math.floor(seconds)) };
}
