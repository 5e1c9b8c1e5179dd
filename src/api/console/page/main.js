// The frame of the page: routing, navigation and keyboard shortcuts.

import { hasLogin, login } from './api.js';
import { Backups } from './backups.js';
import { Clients } from './clients.js';
import { ClusterView } from './cluster.js';
import { oldSources } from './data.js';
import { openDialog } from './dialog.js';
import { focusOn, h, mount, redraw, redrawNow } from './dom.js';
import { Keys } from './keys.js';
import { Leases } from './leases.js';
import { start, state } from './live.js';
import { openMenu } from './menu.js';
import { explain, taskTitles } from './messages.js';
import { outageNotice, watchOutage } from './outage.js';
import { openPalette } from './palette.js';
import { currentPlace, moveTo, places, replacePlace } from './place.js';
import { logOut, openSession, sessions, switchUser } from './session.js';
import { banners, summary } from './status.js';
import { hasSuspendedWork, resumeSuspendedWork, suspend } from './suspended.js';
import { language, languages, setLanguage, t } from './text.js';
import { Users } from './users.js';
import { isWatching, Watches } from './watches.js';
import { button, icon, visibleUser } from './widgets.js';

const VIEWS = {
  keys: [t('Keys'), Keys],
  cluster: [t('Cluster'), ClusterView],
  leases: [t('Leases'), Leases],
  watches: [t('Watches'), Watches],
  users: [t('Users'), Users],
  backups: [t('Backups'), Backups],
  clients: [t('Clients'), Clients],
};

let view = null; // null without a session
let viewName = '';
let shownPlace = '';
let startError = null;
let outage = null; // a Source, while there is a startError

function route() {
  const [, name = 'keys', path = ''] = /^#\/(\w+)(?:\/(.*))?$/s.exec(currentPlace()) ?? [];
  return { name: Object.hasOwn(VIEWS, name) ? name : 'keys', path };
}

function show() {
  const { name, path } = route();
  shownPlace = currentPlace();
  if (location.hash === shownPlace) replacePlace(shownPlace); // hides an address that came from outside the page
  if (!view || name !== viewName) {
    view?.end();
    viewName = name;
    view = new VIEWS[name][1]();
    document.title = `${VIEWS[name][0]} · Kvorum`;
  }
  view.show?.(path);
  redrawNow();
}

places.addEventListener('moved', () => {
  if (!view) return;
  if (currentPlace() === shownPlace || (view.hasEdits() && !confirm(t('Leave without saving your changes?')))) {
    replacePlace(shownPlace);
    return;
  }
  show();
  if (document.activeElement === document.body) focusOn('main', { preventScroll: true });
});
addEventListener('beforeunload', (event) => {
  if (view?.hasEdits() || taskTitles().length > 0 || hasSuspendedWork()) event.preventDefault();
});

// The frame.

function setTheme(theme) {
  localStorage.setItem('kvorum.theme', theme);
  document.documentElement.dataset.theme = theme;
}

const isDark = () => document.documentElement.dataset.theme === 'dark';

const otherLanguage = Object.keys(languages).find((name) => name !== language);

/** Global actions: [icon, label, action]. */
const commands = () => [
  ['theme', isDark() ? t('Light colours') : t('Dark colours'), () => setTheme(isDark() ? 'light' : 'dark')],
  ['edit', languages[otherLanguage], () => setLanguage(otherLanguage)],
  ['keys', t('Keyboard'), showKeyboard],
  ...(!state.session.user ? [] : [hasLogin() ? ['users', t('Log out'), logOut] : ['users', t('Log in as another user'), switchUser]]),
];

const showPalette = () => openPalette(VIEWS, commands());

function navigation() {
  const account = visibleUser(state.session.user ?? '') || t('Settings');
  return [
    summary(),
    h('nav', { 'aria-label': t('Views') }, Object.entries(VIEWS).map(([name, [label]]) => h('a', {
      href: `#/${name}${name === 'keys' ? '/' : ''}`, title: label, 'aria-label': label, 'aria-current': name === viewName && 'page',
      class: name === 'watches' && isWatching() && 'running',
    }, icon(name), h('span', {}, label)))),
    h('div', { class: 'top-end' },
      button(t('Go to…'), showPalette, { name: 'search', kind: 'jump', title: `${t('Go to…')} (Ctrl+K)`, 'aria-label': t('Go to…') }),
      h('button', {
        type: 'button', class: 'account', 'aria-haspopup': 'menu', title: account, 'aria-label': account,
        on: { click: ({ currentTarget }) => openMenu(currentTarget, commands()) },
      }, icon(state.session.user ? 'users' : 'more'), h('span', {}, account))),
  ];
}

function skipToContent(event) {
  event.preventDefault();
  focusOn('main');
}

const frame = () => [
  view && h('a', { class: 'skip', href: '#main', on: { click: skipToContent } }, t('Skip to the content')),
  h('header', { class: 'top' },
    h('a', { class: 'brand', href: '#/keys/', 'aria-label': 'Kvorum' }, h('img', { src: 'icon.svg', alt: '', width: 24, height: 24 }), h('span', {}, 'Kvorum')),
    view && navigation()),
  h('div', { class: 'content' },
    view && banners(viewName === 'cluster'),
    h('main', { key: view?.id, id: 'main', tabindex: -1, class: oldSources().length > 0 && 'old' },
      view ? view.render() : startError && h('div', { class: 'fatal', role: 'alert' },
        outageNotice(outage) ?? explain(startError), ' ', t('Trying again…')))),
];

// The keyboard.

function showKeyboard() {
  const line = (keys, text) => h('div', {}, h('dt', {}, keys.map((key) => h('kbd', {}, key))), h('dd', {}, text));
  openDialog(t('Keyboard'), () => ({
    content: h('dl', { class: 'shortcuts' },
      line(['Ctrl', 'K'], t('Go to a view or key, or run a command')),
      line(['/'], t('Find keys')),
      line(['1', '–', '7'], t('Open a view')),
      line(['↑', '↓', '←', '→'], t('Move in the tree, open and close')),
      line(['N'], t('New key')),
      line(['E'], t('Edit the key that is shown')),
      line(['Ctrl', 'Enter'], t('Save')),
      line(['Esc'], t('Cancel, or back to the overview')),
      line(['?'], t('This list'))),
  }));
}

addEventListener('keydown', (event) => {
  if (!view || document.querySelector('dialog[open], .menu')) return;
  if (event.key.toLowerCase() === 'k' && (event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    showPalette();
    return;
  }
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest('input, textarea, select')) return;
  const names = Object.keys(VIEWS);
  const actions = {
    '/': () => (document.getElementById('search') ? focusOn('#search') : showPalette()),
    '?': showKeyboard,
    n: () => document.getElementById('new-key')?.click(),
    e: () => document.getElementById('edit-key')?.click(),
    Escape: () => route().path !== '' && moveTo(`#/${viewName}/`),
  };
  const action = actions[event.key] ?? (names[event.key - 1] && (() => moveTo(`#/${names[event.key - 1]}/`)));
  if (!action) return;
  event.preventDefault();
  action();
});

// Startup, and the same after each logout.

function setStartError(error) {
  startError = error;
  if (!error) outage?.end();
  outage = error && (outage ?? watchOutage());
  redraw();
}

async function begin(options) {
  view?.end();
  view = null;
  redrawNow();
  start(await openSession(options, setStartError));
  setStartError(null);
  show();
  resumeSuspendedWork();
  redrawNow();
}

login.addEventListener('cleared', () => {
  if (!view?.hasEdits()) return;
  const [place, draft] = [shownPlace, view.draft()];
  suspend(() => {
    replacePlace(place);
    show();
    view.resume(draft);
  });
});

mount(document.getElementById('frame'), frame);
sessions.addEventListener('restart', ({ detail }) => begin(detail));
begin({});
