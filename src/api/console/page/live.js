// The data that all views share: the session, the latest changes and the members.

import { call, fromBase64, login, Unreachable } from './api.js';
import { distrustAll, notifyAll, refreshAll, Source } from './data.js';

const SESSION_MS = 2000;
const SESSION_TIMEOUT_MS = 5000; // a member that cannot answer this local request in time counts as unreachable
const CHANGES_MS = 2000;
const MEMBERS_MS = 3000;
const RECENT = 100;
const MAX_AT_ONCE = 200;
const SAMPLES = 360;

/** Emits 'changes' (detail: the new changes, or null if some are unknown), and 'returned' when the member answers again. */
export const live = new EventTarget();

const initialState = () => ({
  session: {},
  reachable: true,
  revision: 0,
  recent: null, // the newest changes, newest first; null: not known yet
  members: null, // see joinMembers
  failureTolerance: 0,
  alarms: [],
  problems: [], // as the server lists them, the most severe first
  compactRevision: null,
});

/** `epoch` grows when data may have changed without a change of a key, as after a compaction or with other permissions. */
export const state = { ...initialState(), epoch: 0 };

/** The sources that fill `state`. */
export const sources = { session: null, changes: null, members: null };

function beginEpoch() {
  state.epoch += 1;
  refreshAll();
}

/** Whether the members' state is known and recent. Otherwise the page must give no advice. */
export const isCurrent = () => state.members !== null && state.reachable && !sources.members.isOld;

/** Whether the page shows the data of a member without a leader, which may lack the latest changes. */
export const mayBeStale = () => state.members !== null && (!leader() || state.members.some((member) => isHere(member) && member.report && !member.report.leader));

/** Whether to use serializable reads, which work without a leader. */
export const isSerializable = () => state.members === null || mayBeStale();

/** Calls a method that reads, and that also works without a leader. */
export const query = (path, body, signal) => call(path, { serializable: isSerializable(), ...body }, { signal });

export const fetchSession = (options) => call('console/session', { serializable: true }, { timeoutMs: SESSION_TIMEOUT_MS, ...options });

const rightsOf = ({ user, administrator, readable, writable }) => JSON.stringify([user, administrator, readable, writable]);

async function loadSession(signal) {
  const session = await fetchSession({ signal }).catch((error) => {
    state.reachable = !(error instanceof Unreachable);
    if (!state.reachable) distrustAll();
    throw error;
  });
  if (session.authentication && !session.user) {
    login.dispatchEvent(new Event('ended'));
    return session;
  }
  const hasReturned = !state.reachable;
  if (hasReturned) distrustAll(); // ends the rests after failed loads
  if (hasReturned || rightsOf(session) !== rightsOf(state.session)) beginEpoch();
  Object.assign(state, { session, reachable: true });
  if (hasReturned) live.dispatchEvent(new Event('returned'));
  return session;
}

export const decodeChange = (change) => ({ ...change, key: fromBase64(change.key), revision: Number(change.revision) });

/** Returns the position up to which all changes were seen. */
async function loadChanges(signal, position) {
  const { epoch } = state;
  const isFresh = position?.epoch !== epoch;
  const after = isFresh ? 0 : position.revision;
  const answer = await query('console/recent', { after_revision: String(after), limit: String(isFresh ? RECENT : MAX_AT_ONCE) }, signal);
  const revision = Number(answer.header.revision);
  if (revision < after) { // the cluster was restored
    beginEpoch();
    return position;
  }
  const changes = (answer.changes ?? []).map((change) => ({ ...decodeChange(change), isNew: !isFresh }));
  // A response's header can be newer than the list, but the previous header cannot.
  const seen = Math.max(changes[0]?.revision ?? 0, isFresh ? 0 : state.revision);
  state.revision = revision;
  state.recent = [...changes, ...(isFresh ? [] : state.recent)].slice(0, RECENT);
  const detail = isFresh || answer.more ? null : changes;
  live.dispatchEvent(new CustomEvent('changes', { detail }));
  notifyAll(detail);
  return { epoch, revision: seen || revision };
}

const PLOTTED = ['requests_per_second', 'request_milliseconds', 'sync_milliseconds', 'entries_behind', 'database_megabytes'];

/** The measurements known so far and the newer ones, as lists of the same length that end at `last`. */
function joinMeasurements(known, news, isAll) {
  if (!news?.last_unix_seconds) return known ?? { last: 0, step: 10, isAll: false };
  const last = Number(news.last_unix_seconds);
  const step = Number(news.interval_seconds);
  const kept = isAll ? null : known;
  const fresh = kept?.last ? Math.round((last - kept.last) / step) : SAMPLES;
  const joined = { last, step, isAll: isAll || (known?.isAll ?? false) };
  for (const name of PLOTTED) {
    const newer = fresh > 0 ? (news[name] ?? []).slice(-fresh) : [];
    joined[name] = [...(kept?.[name] ?? []), ...newer].slice(-SAMPLES);
  }
  return joined;
}

/** Combines the member list with the members' health reports. */
function joinMembers(listed, reports, isAll) {
  // A member that has not started has no name, and sorts last.
  const members = listed.toSorted((a, b) => !a.name - !b.name || (a.name ?? '').localeCompare(b.name ?? '', 'en', { numeric: true }));
  const known = new Map((state.members ?? []).map((member) => [member.ID, member]));
  return members.map((member) => {
    const report = reports.find(({ id }) => id === member.ID) ?? {};
    return {
      ...member,
      name: member.name || '',
      isLearner: member.isLearner ?? false,
      report: report.error ? null : report,
      error: report.error ?? '',
      answers: report.answers ?? false,
      state: report.state ?? 'silent',
      role: report.role ?? (member.isLearner ? 'learner' : 'voter'),
      mayStop: report.may_stop ?? false,
      release: report.version ? `Kvorum ${report.version}` : report.api_version ? `etcd ${report.api_version}` : '',
      measurements: joinMeasurements(known.get(member.ID)?.measurements, report.measurements, isAll),
    };
  });
}

async function loadMembers(signal) {
  const answering = (state.members ?? []).filter((member) => member.report);
  const isKnown = answering.length > 0 && answering.every((member) => member.measurements.isAll);
  const since = isKnown ? Math.min(...answering.map((member) => member.measurements.last)) : 0;
  const [list, reports] = await Promise.all([
    call('cluster/member/list', { linearizable: false }, { signal }),
    call('console/members', { since_unix_seconds: String(since) }, { signal }),
  ]);
  state.members = joinMembers(list.members ?? [], reports.members ?? [], since === 0);
  state.service = reports.service;
  state.failureTolerance = reports.failure_tolerance ?? 0;
  state.problems = reports.problems ?? [];
  state.isPaused = Boolean(reports.is_paused);
  state.runsItself = Boolean(reports.runs_itself);
  state.alarms = (reports.alarms ?? []).map((alarm, i) => ({ alarm, memberID: reports.alarm_members?.[i] ?? '0' }));
  const compactRevision = Number(state.members.find(isHere)?.report?.compact_revision ?? 0);
  if (compactRevision !== (state.compactRevision ?? compactRevision)) beginEpoch();
  state.compactRevision = compactRevision;
  return state.members;
}

export const leader = () => {
  const reporting = (state.members ?? []).map((member) => member.report).filter(Boolean);
  const newest = reporting.sort((a, b) => Number(b.term ?? 0) - Number(a.term ?? 0))[0];
  return state.members?.find((member) => member.ID === newest?.leader) ?? null;
};

/** Whether this member serves the page. */
export const isHere = (member) => member.ID === state.session.header?.member_id;

/** Whether the member that serves this page is a shadow. False until the members are known. */
export const isShadow = () => Boolean(state.members?.find(isHere)?.report?.profile?.is_shadow);

/** The address of a member's console, or false. `hash` is the place in that console. */
export const consoleOf = ({ report, clientURLs: [url] = [] }, hash) => Boolean(report) && /^https?:/.test(url) && `${url}/console/${hash}`;

/** The other members that have a console, as { name, href }. */
export const otherConsoles = (hash) => (state.members ?? [])
  .filter((member) => !isHere(member) && consoleOf(member, hash))
  .map((member) => ({ name: member.name, href: consoleOf(member, hash) }));

/** Begins to poll, until the next logout. The session is polled in a hidden tab too, which keeps the login alive. */
export function start(session) {
  state.session = session;
  state.epoch += 1;
  sources.session = new Source(loadSession, { everyMs: SESSION_MS, runsHidden: true });
  sources.changes = new Source(loadChanges, { everyMs: CHANGES_MS });
  sources.members = new Source(loadMembers, { everyMs: MEMBERS_MS });
}

login.addEventListener('cleared', () => Object.assign(state, initialState()));

function covers(ranges, key) {
  return (ranges ?? []).some((range) => {
    const end = fromBase64(range.range_end);
    return fromBase64(range.key) <= (key || '\0') && (end === '\0' || key < end);
  });
}

/** Whether the session's user may write some key with this prefix. */
export const mayWrite = (key) => covers(state.session.writable, key);

/** For values that do not come from a Source, and that must leave the screen when a permission is revoked. */
export const mayRead = (key) => covers(state.session.readable, key);
