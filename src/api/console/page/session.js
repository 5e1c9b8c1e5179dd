// Logging in and out.

import { allowRequests, forgetLogin, hasLogin, isLoginGone, logIn, login, revokeToken } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { fetchSession, state } from './live.js';
import { taskTitles, toast } from './messages.js';
import { outageNotice, watchOutage } from './outage.js';
import { forgetPlaces } from './place.js';
import { discardSuspendedWork } from './suspended.js';
import { t } from './text.js';
import { button, field, textInput, visibleUser } from './widgets.js';

const IDLE_MS = 30 * 60 * 1000; // log out after this long without a key press or click
const IDLE_CHECK_MS = 1000;
const RETRY_MS = 2000;

/**
 * Resolves to whether the user has logged in. The dialog can be closed only if the browser has a client certificate, whose user is
 * `certificate.user`.
 */
function askForPassword({ reason = '', user = '', certificate }) {
  const values = { username: user, password: '' };
  const outage = watchOutage();
  return new Promise((resolve) => {
    const close = openDialog(t('Log in to Kvorum'), () => ({
      content: [
        outageNotice(outage),
        reason && h('p', { class: 'soft' }, reason),
        field(t('User'), textInput(values, 'username', { autocomplete: 'username' })),
        field(t('Password'), textInput(values, 'password', { type: 'password', autocomplete: 'current-password' })),
      ],
      buttons: certificate.user && button(t('Continue as {name}', { name: visibleUser(certificate.user) }), () => close()),
      label: t('Log in'),
      submit: async () => {
        await logIn(values.username, values.password).catch(async (error) => {
          await outage.refresh();
          throw /authentication failed/.test(error.message) ? new Error(t('User or password is wrong.')) : error;
        });
        resolve(true);
      },
    }), { locked: !certificate.isChosen, onlyReads: true, onClose: () => resolve(false) });
  }).finally(() => outage.end());
}

/** The session without a login, or with the stored one. Waits for an unreachable member, and calls `onError` meanwhile. */
async function awaitSession(onError) {
  for (;;) {
    try {
      return await fetchSession({ beforeLogin: true });
    } catch (error) {
      if (hasLogin() && isLoginGone(error)) {
        forgetLogin();
      } else {
        onError(error);
        await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
      }
    }
  }
}

/** Removes what a login has left behind: suspended work, and the names of the visited keys. */
function forgetWork() {
  discardSuspendedWork();
  forgetPlaces();
}

/**
 * Returns a session in which the user may work. With a `reason`, asks even if the browser has a client certificate. `user` is
 * the user whose login has expired.
 */
export async function openSession({ reason = '', user = '' }, onError) {
  let session = await awaitSession(onError);
  for (let mustAsk = reason !== ''; session.authentication && (mustAsk || !session.user); mustAsk = false) {
    onError(null);
    await askForPassword({ reason, user, certificate: { user: session.user } });
    session = await awaitSession(onError);
  }
  if (user !== '' && user !== session.user) forgetWork();
  allowRequests();
  return session;
}

/** Emits 'restart' (detail: the options of `openSession`) after the page was cleared. */
export const sessions = new EventTarget();

function reportLogout(revocation) {
  revocation.then(
    ({ stays_valid: staysValid }) => staysValid && toast(t('This browser has forgotten the login. The cluster uses JWTs, which stay valid until they expire.')),
    (error) => isLoginGone(error) || toast(t('This browser has forgotten the login, but the member could not confirm its end.'), { bad: true }));
}

function endSession(reason) {
  if (hasLogin()) reportLogout(revokeToken());
  const detail = { reason, user: reason ? state.session.user : '' };
  forgetLogin();
  if (!reason) forgetWork();
  else if (!detail.user) discardSuspendedWork();
  sessions.dispatchEvent(new CustomEvent('restart', { detail }));
}

export function logOut() {
  const actions = taskTitles().join(', ');
  if (actions === '' || confirm(t('Still running: {actions}. Cancel that, and log out?', { actions }))) endSession('');
}

/** A login takes precedence over the client certificate, until the user logs out. */
export async function switchUser() {
  if (await askForPassword({ certificate: { user: state.session.user, isChosen: true } })) location.reload();
}

login.addEventListener('ended', () => endSession(hasLogin() ? t('Your session has expired.') : t('Authentication is on now.')));

// Leaving the page ends the login. The browser may keep the page as it is for the Back button.
let isLeaving = false;
globalThis.navigation?.addEventListener('navigate', ({ destination, navigationType, downloadRequest }) => {
  isLeaving = !destination.sameDocument && navigationType !== 'reload' && downloadRequest === null;
});
addEventListener('pagehide', ({ persisted }) => hasLogin() && (persisted || isLeaving) && endSession(''));

let lastInput = Date.now();

/** Also runs before an input counts, because timers stand still while a computer sleeps. */
function checkIdle() {
  if (hasLogin() && state.session.user && Date.now() - lastInput > IDLE_MS) endSession(t('You were logged out after 30 minutes of inactivity.'));
}

for (const type of ['pointerdown', 'keydown']) {
  addEventListener(type, () => {
    checkIdle();
    lastInput = Date.now();
  }, { passive: true, capture: true });
}
setInterval(checkIdle, IDLE_CHECK_MS);
