// The cluster state that all views share, polled every few seconds while the page is visible.

import { call, fromBase64, hasLogin, Unreachable } from './api.js';

const CHANGES_MS = 2000;
const MEMBERS_MS = 3000;
const HIDDEN_MS = 60000;
const RECENT = 100;
const MAX_AT_ONCE = 200;
const SAMPLES = 360;

/** Emits 'changes' (detail: the new changes, newest first, and `more`), 'members' and 'reachable'. */
export const live = new EventTarget();

export const state = {
  session: {},
  revision: 0,
  recent: null, // the newest changes, newest first; null: not known yet
  members: null, // see joinMembers
  failureTolerance: 0,
  alarms: [],
  problems: [], // as the server lists them, the most severe first
  reachable: true,
};

const emit = (name, detail) => live.dispatchEvent(new CustomEvent(name, { detail }));

const decode = (change) => ({ ...change, key: fromBase64(change.key), revision: Number(change.revision) });

/** Whether to use serializable reads, which work without a leader. */
export const isSerializable = () => state.members === null || !leader();

export async function refreshChanges() {
  const after = state.revision;
  const answer = await call('console/recent', {
    serializable: isSerializable(),
    after_revision: String(after),
    limit: String(state.recent ? MAX_AT_ONCE : RECENT),
  });
  if (Number(answer.header.revision) < after) { // the revision went back, so the cluster was restored
    Object.assign(state, { revision: 0, recent: null });
    return refreshChanges();
  }
  const changes = (answer.changes ?? []).map(decode);
  const isFirst = state.recent === null;
  state.revision = Math.max(after, Number(answer.header.revision));
  state.recent = [...changes, ...(state.recent ?? [])].slice(0, RECENT);
  if (isFirst || changes.length > 0) emit('changes', { changes, more: answer.more ?? false, isFirst });
  return undefined;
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

export async function refreshMembers() {
  const answering = (state.members ?? []).filter((member) => member.report);
  const isKnown = answering.length > 0 && answering.every((member) => member.measurements.isAll);
  const since = isKnown ? Math.min(...answering.map((member) => member.measurements.last)) : 0;
  const [list, reports] = await Promise.all([
    call('cluster/member/list', { linearizable: false }),
    call('console/members', { since_unix_seconds: String(since) }),
  ]);
  state.members = joinMembers(list.members ?? [], reports.members ?? [], since === 0);
  state.service = reports.service;
  state.failureTolerance = reports.failure_tolerance ?? 0;
  state.problems = reports.problems ?? [];
  state.isPaused = Boolean(reports.is_paused);
  state.runsItself = Boolean(reports.runs_itself);
  state.alarms = (reports.alarms ?? []).map((alarm, i) => ({ alarm, memberID: reports.alarm_members?.[i] ?? '0' }));
  emit('members');
}

export const leader = () => {
  const reporting = (state.members ?? []).map((member) => member.report).filter(Boolean);
  const newest = reporting.sort((a, b) => Number(b.term ?? 0) - Number(a.term ?? 0))[0];
  return state.members?.find((member) => member.ID === newest?.leader) ?? null;
};

/** Whether the member that serves this page is a shadow. False until the members are known. */
export const isShadow = () =>
  (state.members ?? []).some(({ ID, report }) => ID === state.session.header?.member_id && report?.profile?.is_shadow);

let stopped = true;

function repeat(refresh, interval) {
  let timer = 0;
  let asking = false;
  const turn = async () => {
    clearTimeout(timer);
    if (stopped) return;
    if (asking) return;
    asking = true;
    try {
      await refresh();
      setReachable(true);
    } catch (error) {
      setReachable(!(error instanceof Unreachable));
    }
    asking = false;
    // A hidden page polls just often enough to keep the login alive.
    if (!stopped) timer = setTimeout(turn, document.hidden ? HIDDEN_MS : interval);
  };
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden) turn();
  });
  return turn;
}

function setReachable(reachable) {
  if (state.reachable === reachable) return;
  state.reachable = reachable;
  emit('reachable');
}

const turns = [repeat(refreshChanges, CHANGES_MS), repeat(refreshMembers, MEMBERS_MS)];

export function start() {
  if (!stopped) return;
  stopped = false;
  turns.forEach((turn) => turn());
}

export function stop() {
  stopped = true;
}

/** Fetches the current session. */
export async function refreshSession() {
  const session = await call('console/session', { serializable: isSerializable() }, { quiet: true });
  state.session = {
    ...session,
    needsLogin: Boolean(session.authentication) && !session.user,
    hasToken: hasLogin(),
  };
  emit('session');
  return state.session;
}

/** Whether the session's user may write some key with this prefix. */
export function mayWrite(key) {
  return (state.session.writable ?? []).some((range) => {
    const end = fromBase64(range.range_end);
    return fromBase64(range.key) <= (key || '\0') && (end === '\0' || key < end);
  });
}
