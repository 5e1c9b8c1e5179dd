// The place within the page, such as "#/keys/app/mode". During a login, the browser's history gets a random address instead
// of a key's name, so that nobody finds the name there after the logout.

import { hasLogin } from './api.js';

const STORED = 'kvorum.places';
const HIDDEN = '#/at/';
const MAX_HIDDEN = 200; // more than a tab's history holds

// The places by their random addresses. Like the login, they survive a reload.
let hidden = hasLogin() ? JSON.parse(sessionStorage.getItem(STORED) ?? '[]') : [];
sessionStorage.removeItem(STORED);
addEventListener('pagehide', () => hasLogin() && sessionStorage.setItem(STORED, JSON.stringify(hidden)));

/** Emits 'moved'. */
export const places = new EventTarget();

export const currentPlace = () => (location.hash.startsWith(HIDDEN) ? new Map(hidden).get(location.hash) ?? '' : location.hash);

function addressOf(place) {
  if (!hasLogin() || !/^#\/keys\/./s.test(place)) return place || location.pathname;
  const address = HIDDEN + crypto.getRandomValues(new Uint32Array(1))[0].toString(36);
  hidden = [...hidden.slice(1 - MAX_HIDDEN), [address, place]];
  return address;
}

/** Changes the current entry of the history, without a 'moved'. */
export const replacePlace = (place) => history.replaceState(null, '', addressOf(place));

export function moveTo(place) {
  if (place !== currentPlace()) history.pushState(null, '', addressOf(place));
  places.dispatchEvent(new Event('moved'));
}

export function forgetPlaces() {
  hidden = [];
  sessionStorage.removeItem(STORED);
  replacePlace('');
}

addEventListener('hashchange', () => places.dispatchEvent(new Event('moved')));
addEventListener('click', (event) => {
  const link = event.target.closest('a[href^="#/"]');
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  moveTo(link.getAttribute('href'));
});
