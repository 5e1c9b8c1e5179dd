// What `kvorumctl status` tells a caller who cannot log in, from the member's public metrics.

import { Source } from './data.js';
import { h } from './dom.js';
import { t } from './text.js';
import { visibleText, warning } from './widgets.js';

const EVERY_MS = 5000;

/** Returns { reason } for a member that is starting, { missing, isElection } for one without a leader, and otherwise null. */
async function load(signal) {
  const get = (path) => fetch(`../${path}`, { signal: AbortSignal.any([signal, AbortSignal.timeout(EVERY_MS)]) });
  const metrics = await (await get('metrics')).text();
  if (!/^etcd_server_has_leader 0$/m.test(metrics)) {
    const version = await get('version');
    return version.status === 503 ? { reason: await version.text() } : null;
  }
  const ids = (name, label) => new Set([...metrics.matchAll(new RegExp(`^etcd_network_${name}\\{.*${label}="(\\w+)".* 1$`, 'gm'))].map(([, id]) => id));
  return {
    missing: [...ids('known_peers', 'Remote').difference(ids('active_peers', 'Remote')).difference(ids('known_peers', 'Local'))],
    isElection: /^kvorum_problem_severity\{code="no-leader"\} [1-9]/m.test(metrics),
  };
}

export const watchOutage = () => new Source((signal) => load(signal).catch(() => null), { everyMs: EVERY_MS });

export function outageNotice({ value }) {
  if (!value) return null;
  const { reason, missing, isElection } = value;
  const paragraph = (...content) => h('p', {}, content);
  if (!missing) return warning(paragraph(t('This member is not serving clients yet.')), h('p', { lang: 'en' }, visibleText(reason.trim())));
  return warning(
    paragraph(h('strong', {}, t('This member has no leader: the cluster may have lost quorum.')), ' ',
      missing.length > 0 && t('There is no connection to the members with these IDs: {ids}.', { ids: missing.join(', ') })),
    paragraph(isElection ? t('Wait for the election. If that fails, check the network between the members.') : [
      t('If no member has a leader, restart the failed members with their existing data directories, and check the network between the members.'), ' ',
      t('If their machines or data are gone for good, see "Disaster recovery" in the manual (guide/disaster-recovery.md).'),
    ]));
}
