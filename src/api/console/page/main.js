// The frame of the page: login, routing and keyboard shortcuts.

import { call, forgetLogin, login, logIn } from './api.js';
import { button, field, fill, h, icon, openDialog, openMenu, submitButton, toastError, visibleText } from './dom.js';
import { Keys } from './keys.js';
import { isShadow, leader, live, refreshSession, start, state, stop } from './live.js';
import { finding, kindOf } from './problems.js';
import { language, languages, setLanguage, t } from './text.js';

const IDLE_MS = 30 * 60 * 1000; // log out after this long without a key press or click

// Views besides the first are loaded when they are opened.
const VIEWS = {
  keys: [t('Keys'), async () => Keys],
  cluster: [t('Cluster'), async () => (await import('./cluster.js')).ClusterView],
  leases: [t('Leases'), async () => (await import('./leases.js')).Leases],
  watches: [t('Watches'), async () => (await import('./watches.js')).Watches],
  users: [t('Users'), async () => (await import('./users.js')).Users],
  backups: [t('Backups'), async () => (await import('./backups.js')).Backups],
  clients: [t('Clients'), async () => (await import('./clients.js')).Clients],
};

const main = document.getElementById('main');
const banner = h('div', { class: 'banner', role: 'alert', hidden: true });
const summary = h('a', { class: 'summary', href: '#/cluster' });
const links = Object.entries(VIEWS).map(([name, [label]]) =>
  h('a', { href: `#/${name}${name === 'keys' ? '/' : ''}`, 'data-view': name }, icon(name), h('span', {}, label)));

let view = null;
let viewName = '';
let shownBanner = '';
let hasBegun = false; // the session's user is known

function route() {
  const [, name = 'keys', path = ''] = /^#\/(\w+)(?:\/(.*))?$/s.exec(location.hash) ?? [];
  return { name: name in VIEWS ? name : 'keys', path };
}

async function show() {
  const { name, path } = route();
  if (view && name === viewName) return view.show?.(path);
  const View = await VIEWS[name][1]();
  if (route().name !== name) return undefined; // another view was opened meanwhile
  view?.end();
  viewName = name;
  view = new View(path);
  fill(main, view.element);
  main.className = `view-${name}`;
  document.title = `${VIEWS[name][0]} · Kvorum`;
  for (const link of links) {
    if (link.dataset.view === name) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  return undefined;
}

let shownHash = location.hash;

addEventListener('hashchange', () => {
  if (!hasBegun) return;
  if (location.hash !== shownHash && view?.hasEdits?.()) {
    if (!confirm(t('Leave without saving your changes?'))) {
      history.replaceState(null, '', shownHash);
      return;
    }
  }
  shownHash = location.hash;
  // Focus the new view, unless another element has the focus.
  show().then(() => document.activeElement === document.body && main.focus({ preventScroll: true })).catch(toastError);
});
addEventListener('beforeunload', (event) => {
  if (view?.hasEdits?.()) event.preventDefault();
});

// The frame.

function renderSummary() {
  const members = state.members ?? [];
  const leads = leader();
  const down = members.filter((member) => member.state === 'silent').length;
  const health = kindOf(state.problems[0]?.severity ?? 'note') || 'good';
  const text = members.length === 0 ? '…' : leads ? t('{name} is the leader', { name: visibleText(leads.name) }) : t('No leader');
  const detail = state.alarms.length > 0 ? t('Alarm') : down > 0
    ? t('{up} of {all} members reachable', { up: members.length - down, all: members.length })
    : members.length === 1 ? t('1 member') : t('{n} members', { n: members.length });
  fill(summary, h('span', { class: ['light', members.length > 0 && health] }),
    h('span', {}, h('strong', {}, text), h('small', {}, members.length > 0 ? detail : '')));
}

/** The problem that the other views show too: the first critical one, or else the open v2 API. */
const urgentProblem = () => state.problems.find(({ severity }) => severity === 'critical');

function renderBanner() {
  const problem = state.reachable && route().name !== 'cluster' && urgentProblem();
  const shown = JSON.stringify([state.reachable || location.hash, problem, isShadow()]);
  if (shown === shownBanner) return undefined; // a screen reader would repeat the alert
  shownBanner = shown;
  banner.hidden = state.reachable && !problem && !isShadow();
  banner.classList.toggle('bad', problem?.severity === 'critical');
  if (banner.hidden) return fill(banner);
  if (problem) return fill(banner, finding(problem), h('a', { href: '#/cluster' }, t('What to do')));
  if (state.reachable) {
    return fill(banner, h('span', {}, t('This member is a read-only shadow. For the result of the trial, run')), h('code', {}, 'kvorumctl shadow report'));
  }
  const others = (state.members ?? []).filter((member) => member.report && member.name !== state.session.member_name)
    .flatMap((member) => (member.clientURLs ?? []).slice(0, 1).map((url) => h('a', { href: `${url}/console/${location.hash}` }, member.name)));
  fill(banner, icon('warning'),
    h('span', {}, t('{name} is unreachable. Trying again…', { name: state.session.member_name || location.host })),
    others.length > 0 && h('span', { class: 'others' }, t('Switch to'), others.map((link) => [' ', link])));
  return undefined;
}

function setTheme(theme) {
  localStorage.setItem('kvorum.theme', theme);
  document.documentElement.dataset.theme = theme;
}

const isDark = () => document.documentElement.dataset.theme === 'dark';

function logOut() {
  forgetLogin();
  location.reload();
}

const otherLanguage = Object.keys(languages).find((name) => name !== language);

/** Global actions: [icon, label, action]. */
const commands = () => [
  ['theme', isDark() ? t('Light colours') : t('Dark colours'), () => setTheme(isDark() ? 'light' : 'dark')],
  ['edit', languages[otherLanguage], () => setLanguage(otherLanguage)],
  ['keys', t('Keyboard'), showKeyboard],
  ...(!state.session.user ? [] : [state.session.hasToken ? ['users', t('Log out'), logOut] : ['users', t('Log in as another user'), switchUser]]),
];

const openPalette = async () => (await import('./palette.js')).openPalette(VIEWS, commands());

/** Fills the frame of index.html around the view. */
function fillFrame() {
  const { user } = state.session;
  renderSummary();
  live.addEventListener('members', renderSummary);
  renderBanner();
  live.addEventListener('reachable', renderBanner);
  live.addEventListener('members', renderBanner);
  addEventListener('hashchange', renderBanner);
  document.querySelector('.frame').prepend(
    h('a', { class: 'skip', href: '#main', on: { click: (event) => { event.preventDefault(); main.focus(); } } }, t('Skip to the content')));
  document.querySelector('.top').append(
    summary,
    h('nav', { 'aria-label': t('Views') }, links),
    h('div', { class: 'top-end' },
      button(t('Go to…'), openPalette, { name: 'search', kind: 'jump', title: 'Ctrl+K' }),
      h('button', {
        type: 'button', class: 'account', 'aria-haspopup': 'menu', 'aria-label': user || t('Settings'),
        on: { click: ({ currentTarget }) => openMenu(currentTarget, commands()) },
      }, icon(user ? 'users' : 'more'), h('span', {}, user || t('Settings')))));
  main.before(banner);
}

// Logging in.

/**
 * Resolves to whether the user has logged in. The dialog can be closed only if the browser has a client certificate, whose user is
 * `certificateUser`.
 */
function loginForm({ reason = '', user = '', certificateUser = '' }) {
  const name = h('input', { name: 'username', autocomplete: 'username', required: true, autofocus: true, autocapitalize: 'off', spellcheck: 'false', value: user });
  const password = h('input', { name: 'password', type: 'password', autocomplete: 'current-password', required: true });
  return new Promise((resolve) => {
    const dialog = openDialog(t('Log in to Kvorum'), [
      reason && h('p', { class: 'soft' }, reason), field(t('User'), name), field(t('Password'), password),
    ], {
      locked: !certificateUser,
      actions: [
        certificateUser ? button(t('Continue as {name}', { name: visibleText(certificateUser) }), () => dialog.close()) : null,
        submitButton(t('Log in')),
      ],
      submit: async () => {
        try {
          await logIn(name.value, password.value);
        } catch (error) {
          if (/authentication failed/.test(error.message)) throw new Error(t('User or password is wrong.'));
          throw error;
        }
        resolve(true);
      },
    });
    if (certificateUser) dialog.addEventListener('close', () => resolve(false));
  });
}

/** A login takes precedence over the client certificate, until the user logs out. */
async function switchUser() {
  if (await loginForm({ certificateUser: state.session.user })) location.reload();
}

let isAsking = false;

/** Shows the login form until a login succeeds, or the user continues with the client certificate. */
async function askForLogin(reason) {
  if (isAsking) return;
  isAsking = true;
  stop();
  forgetLogin();
  const { user } = state.session;
  const withoutLogin = await call('console/session', { serializable: true }, { quiet: true }).catch(() => ({}));
  await loginForm({ reason, user, certificateUser: withoutLogin.user });
  await refreshSession();
  isAsking = false;
  // Another user sees other things.
  if (user && user !== state.session.user) location.reload();
  else if (hasBegun) start();
}

login.addEventListener('ended', () => askForLogin(t('Your session has expired.')));

let lastInput = Date.now();
for (const event of ['pointerdown', 'keydown']) addEventListener(event, () => (lastInput = Date.now()), { passive: true, capture: true });
setInterval(() => {
  if (state.session.hasToken && !isAsking && Date.now() - lastInput > IDLE_MS) {
    askForLogin(t('You were logged out after 30 minutes of inactivity.'));
  }
}, 10000);

// The keyboard.

function showKeyboard() {
  const line = (keys, text) => h('div', {}, h('dt', {}, keys.map((key) => h('kbd', {}, key))), h('dd', {}, text));
  openDialog(t('Keyboard'), h('dl', { class: 'shortcuts' },
    line(['Ctrl', 'K'], t('Go to a view or key, or run a command')),
    line(['/'], t('Find keys')),
    line(['1', '–', '7'], t('Open a view')),
    line(['↑', '↓', '←', '→'], t('Move in the tree, open and close')),
    line(['N'], t('New key')),
    line(['E'], t('Edit the key that is shown')),
    line(['Ctrl', 'Enter'], t('Save')),
    line(['Esc'], t('Cancel, or back to the overview')),
    line(['?'], t('This list'))));
}

addEventListener('keydown', (event) => {
  if (!hasBegun || document.querySelector('dialog[open], .menu')) return;
  if (event.key.toLowerCase() === 'k' && (event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    openPalette();
    return;
  }
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest('input, textarea, select')) return;
  const names = Object.keys(VIEWS);
  const actions = {
    '/': () => (viewName === 'keys' ? document.getElementById('search')?.focus() : openPalette()),
    '?': showKeyboard,
    n: () => document.getElementById('new-key')?.click(),
    e: () => main.querySelector('.key:not(.editing) .actions .button')?.click(),
    Escape: () => viewName === 'keys' && route().path !== '' && (location.hash = '#/keys/'),
  };
  const action = actions[event.key] ?? (names[event.key - 1] && (() => (location.hash = `#/${names[event.key - 1]}/`)));
  if (!action) return;
  event.preventDefault();
  action();
});

// Startup.

async function begin() {
  let session;
  try {
    session = await refreshSession();
  } catch (error) {
    if (error.code === 14) throw error;
    forgetLogin(); // the token has expired
    session = await refreshSession();
  }
  if (session.needsLogin) await askForLogin('');
  hasBegun = true;
  fillFrame();
  start();
  await show();
}

begin().catch((error) => fill(main, h('p', { class: 'fatal' }, t('The console cannot start:'), ' ', error.message)));
