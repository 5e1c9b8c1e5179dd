// The autopilot's status.

import { call } from './api.js';
import { button, h, icon, toastError } from './dom.js';
import { refreshMembers, state } from './live.js';
import { withCommands } from './problems.js';
import { t } from './text.js';

const pause = (isPaused) => call('console/pause', { pause: isPaused }).then(refreshMembers, toastError);

/** The leader's messages are in English. */
export function activityNotice(leads) {
  const activities = leads?.report?.activities ?? [];
  if (!leads || (!state.runsItself && !state.isPaused && activities.length === 0)) return null;
  const title = state.isPaused ? t('Autopilot is paused') : state.runsItself ? t('Autopilot is on') : t('Automatic maintenance');
  return h('div', { class: 'notice autopilot', role: 'status' }, icon('cluster'), h('div', {},
    h('p', {}, h('strong', {}, title)),
    activities.map((activity) => h('p', { lang: 'en' }, withCommands(activity)))),
    state.session.administrator && h('div', { class: 'actions' }, button(state.isPaused ? t('Resume') : t('Pause'), () => pause(!state.isPaused))));
}
