// The autopilot's status.

import { call } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { state } from './live.js';
import { withCommands } from './problems.js';
import { t, translateActivity } from './text.js';
import { button, icon } from './widgets.js';

const pause = (isPaused) => openDialog(isPaused ? t('Pause autopilot?') : t('Resume autopilot?'), () => ({
  effects: [{
    text: isPaused ? t('The cluster neither replaces failed voters nor frees space until you resume.') : t('The cluster replaces failed voters and frees space again.'),
    command: isPaused ? 'kvorumctl pause' : 'kvorumctl resume',
    run: () => call('console/pause', { pause: isPaused }),
  }],
  label: isPaused ? t('Pause') : t('Resume'),
}));

/** The leader's messages are in English. */
function activityLine(activity) {
  const gist = translateActivity(activity);
  return h('p', {}, gist && `${gist}：`, h('span', { lang: 'en' }, withCommands(activity)));
}

export function activityNotice(leads) {
  const activities = leads?.report?.activities ?? [];
  if (!leads || (!state.runsItself && !state.isPaused && activities.length === 0)) return null;
  const title = state.isPaused ? t('Autopilot is paused') : state.runsItself ? t('Autopilot is on') : t('Automatic maintenance');
  return h('div', { class: 'notice autopilot', role: 'status' }, icon('cluster'), h('div', {},
    h('p', {}, h('strong', {}, title)),
    activities.map(activityLine)),
    state.session.administrator && h('div', { class: 'actions' }, button(state.isPaused ? t('Resume') : t('Pause'), () => pause(!state.isPaused))));
}
