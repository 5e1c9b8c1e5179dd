// The language of the page. The English texts in the code are the keys for translations.

export const languages = { en: 'English', zh: '中文' };

const chosen = localStorage.getItem('kvorum.language') || (navigator.language.startsWith('zh') ? 'zh' : 'en');
export const language = chosen in languages ? chosen : 'en';
const translation = language === 'zh' ? await import('./zh.js') : { default: {}, problems: {}, activities: {} };
const dictionary = translation.default;

/** By problem code: [title, remedy]. Empty in English, which the server writes. */
export const translatedProblems = translation.problems;

/** The gist of one of autopilot's English messages. Undefined in English. */
export const translateActivity = (text) => Object.entries(translation.activities).find(([start]) => text.startsWith(start))?.[1];

document.documentElement.lang = language === 'zh' ? 'zh-CN' : 'en';

export function setLanguage(name) {
  localStorage.setItem('kvorum.language', name);
  location.reload();
}

/** A text in the page's language; {name} stands for values.name. */
export function t(text, values = {}) {
  return (dictionary[text] ?? text).replace(/\{(\w+)\}/g, (all, name) => (name in values ? String(values[name]) : all));
}

/** "1,204": in each of the languages, and without the browser's tables, which take long to be loaded. */
export const number = (value) => String(value ?? 0).replace(/\B(?=(\d{3})+$)/g, ',');

/** "1 key", "1,204 keys". */
export function counted(count, one, many) {
  return t(Number(count) === 1 ? one : many, { n: number(count) });
}
