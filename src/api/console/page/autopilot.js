// The autopilot's status.

import { call } from './api.js';
import { button, h, icon, toastError, tag, visibleText } from './dom.js';
import { refreshMembers, state } from './live.js';
import { t } from './text.js';

export function roleTag({ isLearner, report }) {
  if (!isLearner) return report?.profile && !report.profile.leader_priority ? tag(t('arbiter')) : null;
  if (report?.profile?.is_replica) return tag(t('replica'));
  return state.runsItself ? tag(t('standby')) : tag(t('learner'), 'warning');
}

const pause = (isPaused) => call('console/pause', { pause: isPaused }).then(refreshMembers, toastError);

/** The leader's messages are in English. */
export function activityNotice(leads) {
  const activities = leads?.report?.activities ?? [];
  if (!leads || (!state.runsItself && !state.isPaused && activities.length === 0)) return null;
  const title = state.isPaused ? t('Autopilot is paused') : state.runsItself ? t('Autopilot is on') : t('Automatic maintenance');
  return h('div', { class: ['notice', 'autopilot', state.isPaused && 'warning'], role: 'status' }, icon('cluster'), h('div', {},
    h('p', {}, h('strong', {}, title)),
    activities.map((activity) => h('p', { lang: 'en' }, visibleText(activity))),
    activities.length === 0 && !state.isPaused && h('p', {}, t('There is nothing to do. To add a machine, start it with the same command.')),
    state.session.administrator && h('div', { class: 'actions' }, button(state.isPaused ? t('Resume') : t('Pause'), () => pause(!state.isPaused)))));
}
