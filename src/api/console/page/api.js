// A client of the cluster's ordinary JSON API. Each request carries the login token in a header, which no other site can
// make a browser send.
//
// Keys are binary strings here: a character for each byte, so that their order is the store's.

const TOKEN = 'kvorum.token';
const CLOSED = 'kvorum.closed';
const TIMEOUT_MS = 15000; // longer than the member's own timeout, whose error names the cause
const AT_ONCE = 3;
const RECONNECT_MS = 2000;

/** For a request whose work grows with the database. */
export const LONG = { timeoutMs: 600000 };

let token = sessionStorage.getItem(TOKEN) ?? '';
let isLoggedOut = true;
let isRenewing = false;
const running = new Set(); // functions that abort the requests of this login
let aheadMs = 0; // how far the member's clock is ahead of the browser's

/** Unix seconds by the member's clock, which all reported times use. */
export const now = () => (Date.now() + aheadMs) / 1000;

/** Emits 'ended' when the server no longer accepts the login, and 'cleared' when all data has to leave the page. */
export const login = new EventTarget();

// gRPC's status codes.
const PERMISSION_DENIED = 7;
export const OUT_OF_RANGE = 11;
export const UNIMPLEMENTED = 12;
const DEADLINE_EXCEEDED = 4;
const RESOURCE_EXHAUSTED = 8;
const UNAVAILABLE = 14;
const UNAUTHENTICATED = 16;

export class ApiError extends Error {
  constructor(code, message) {
    super(message);
    this.code = code;
    /** Whether the same request may succeed in a moment. */
    this.mayPass = [DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE].includes(code);
  }
}

/** No answer came from the member. */
export class Unreachable extends ApiError {
  constructor() {
    super(UNAVAILABLE, 'the member does not answer');
  }
}

export const isDenied = (error) => error.code === PERMISSION_DENIED;

export const isLoginGone = ({ code, message }) =>
  code === UNAUTHENTICATED || /invalid auth token|user name is empty|revision of auth store is old/.test(message);

function reportEndedLogin(error, sentToken) {
  if (isLoginGone(error) && sentToken === token && !isLoggedOut && !isRenewing) login.dispatchEvent(new Event('ended'));
}

function errorOf(answer, sentToken) {
  const { code, message = String(answer.error) } = answer.error?.message ? answer.error : answer;
  const error = new ApiError(code, message);
  reportEndedLogin(error, sentToken);
  return error;
}

/** POSTs to /v3/…, and yields the response's text in pieces. Gives up when the member sends nothing for `timeoutMs`. */
async function* post(path, body, { signal, timeoutMs = TIMEOUT_MS, beforeLogin = false, keepalive = false }) {
  // An action that is still running must not continue as the user of the client certificate.
  if (isLoggedOut && !beforeLogin) throw new ApiError(UNAUTHENTICATED, 'invalid auth token');
  const stop = new AbortController();
  const abort = () => stop.abort();
  let timer = setTimeout(abort, timeoutMs);
  signal?.addEventListener('abort', abort);
  if (!beforeLogin) running.add(abort);
  try {
    signal?.throwIfAborted();
    const headers = { 'Content-Type': 'application/json', ...(token && { Authorization: token }) };
    const response = await fetch(`../v3/${path}`, { method: 'POST', headers, body: JSON.stringify(body), signal: stop.signal, keepalive });
    const date = Date.parse(response.headers.get('date'));
    // The date has a resolution of one second, so small differences are ignored.
    if (date) aheadMs = Math.abs(date - Date.now()) > 2000 ? date - Date.now() : 0;
    const reader = response.body.getReader();
    const decoder = new TextDecoder();
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      clearTimeout(timer);
      timer = setTimeout(abort, timeoutMs);
      yield { ok: response.ok, text: decoder.decode(piece.value, { stream: true }) };
    }
  } catch {
    throw signal?.aborted ? signal.reason : new Unreachable();
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
    running.delete(abort);
  }
}

/** A response that is not JSON comes from a proxy in front of an unreachable member. */
function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    throw new Unreachable();
  }
}

/** Calls a method, and returns the response. Throws an ApiError. Options: `signal`, `timeoutMs`, `beforeLogin` and `keepalive`. */
export async function call(path, body = {}, options = {}) {
  const sentToken = token;
  let all = '';
  let isOk = false;
  for await (const { ok, text } of post(path, body, options)) {
    all += text;
    isOk = ok;
  }
  if (isOk) return parse(all);
  throw errorOf(parse(all), sentToken);
}

/** The same for a method with a stream of responses, which are yielded. */
export async function* stream(path, body, options) {
  const sentToken = token;
  let rest = '';
  for await (const { text } of post(path, body, options)) {
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    for (const answer of lines.map(parse)) {
      if (!answer.result) throw errorOf(answer, sentToken);
      yield answer.result;
    }
  }
  if (rest !== '') throw errorOf(parse(rest), sentToken);
}

/** Like Promise.all(items.map(load)), but leaves some of the browser's six connections to the other requests. */
export async function mapLimited(items, load) {
  const results = [];
  for (let i = 0; i < items.length; i += AT_ONCE) results.push(...await Promise.all(items.slice(i, i + AT_ONCE).map(load)));
  return results;
}

export async function logIn(name, password) {
  const answer = await call('auth/authenticate', { name, password }, { beforeLogin: true });
  token = answer.token;
  sessionStorage.setItem(TOKEN, token);
}

/** A new password ends the user's logins, so this function logs in again. */
export async function changeOwnPassword(name, password) {
  isRenewing = true;
  try {
    await call('auth/user/changepw', { name, password });
    await logIn(name, password);
  } finally {
    isRenewing = false;
  }
}

/** Ends the token at the server, also if the page closes meanwhile. Resolves to the response. */
export const revokeToken = () => call('console/logout', {}, { beforeLogin: true, keepalive: true });

/** Forgets the token, removes all data from the page, aborts all requests, and refuses new ones until `allowRequests`. */
export function forgetLogin() {
  token = '';
  isLoggedOut = true;
  sessionStorage.removeItem(TOKEN);
  login.dispatchEvent(new Event('cleared'));
  running.forEach((abort) => abort());
}

export function allowRequests() {
  isLoggedOut = false;
}

export const hasLogin = () => token !== '';

// A login survives only a reload. Otherwise the Back button would lead to it, after a logout at another member.
if (hasLogin() && performance.getEntriesByType('navigation')[0].type !== 'reload') {
  // A copy of a tab has a token that is still in use. Other tokens have usually expired.
  if (sessionStorage.getItem(CLOSED)) revokeToken().catch(() => {});
  forgetLogin();
}
sessionStorage.removeItem(CLOSED);
addEventListener('pagehide', () => hasLogin() && sessionStorage.setItem(CLOSED, 'yes'));

// Bytes.

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const toBase64 = (binary) => btoa(binary);
export const fromBase64 = (text) => atob(text ?? '');
export const toBytes = (binary) => Uint8Array.from(binary, (character) => character.charCodeAt(0));

export function fromBytes(bytes) {
  let binary = '';
  for (let i = 0; i < bytes.length; i += 0x8000) binary += String.fromCharCode(...bytes.subarray(i, i + 0x8000));
  return binary;
}

export const fromText = (text) => fromBytes(new TextEncoder().encode(text));

/** Decodes UTF-8. Returns null for invalid input. */
export function toText(binary) {
  try {
    return utf8.decode(toBytes(binary));
  } catch {
    return null;
  }
}

/** The same, but drops an incomplete character at the end. */
export function toTextOfBeginning(binary) {
  const cut = /[\xc0-\xff][\x80-\xbf]{0,2}$/.exec(binary);
  return toText(binary) ?? (cut ? toText(binary.slice(0, cut.index)) : null);
}

/** The end of the range of all keys that begin with `prefix`. */
export function endOf(prefix) {
  let end = prefix;
  while (end.endsWith('\xff')) end = end.slice(0, -1);
  if (end === '') return '\0';
  return end.slice(0, -1) + String.fromCharCode(end.charCodeAt(end.length - 1) + 1);
}

/** The range of a prefix, as requests name it. */
export const rangeOf = (prefix) => ({ key: toBase64(prefix || '\0'), range_end: toBase64(endOf(prefix)) });

// Keys.

/** Returns the key's newest record, or null. `serializable` reads the member's local state. */
export async function read(key, { serializable = false, signal } = {}) {
  const answer = await call('kv/range', { key: toBase64(key), serializable }, { signal });
  return answer.kvs ? { ...answer.kvs[0], value: fromBase64(answer.kvs[0].value) } : null;
}

/** Changes a key only if the key is still at `modRevision` (0: absent). Returns false otherwise. */
export async function changeIf(key, modRevision, operation) {
  const answer = await call('kv/txn', {
    compare: [{ key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: String(modRevision) }],
    success: [operation],
  });
  return answer.succeeded ? answer.header.revision : false;
}

export const putOperation = (key, value, options = {}) => ({
  request_put: { key: toBase64(key), value: toBase64(value), ...options },
});
export const deleteOperation = (key) => ({ request_delete_range: { key: toBase64(key) } });

/** Writes a value whatever the key's state. A key that exists keeps its lease. Returns { revision, replaced }. */
export async function overwrite(key, value, lease) {
  const { header, responses } = await call('kv/txn', {
    compare: [{ key: toBase64(key), target: 'VERSION', result: 'GREATER', version: '0' }],
    success: [putOperation(key, value, { ignore_lease: true, prev_kv: true })],
    failure: [putOperation(key, value, { lease })],
  });
  const previous = responses[0].response_put.prev_kv;
  return { revision: header.revision, replaced: previous && { value: fromBase64(previous.value) } };
}

/** Returns a function that closes the connection, after which no callback runs. */
function watchBySocket(request, onAnswer, onClose) {
  const url = new URL('../v3/watch', location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const socket = new WebSocket(url, token ? ['Bearer', token] : []);
  socket.onopen = () => socket.send(JSON.stringify(request));
  socket.onmessage = ({ data }) => onAnswer(JSON.parse(data));
  socket.onclose = onClose;
  return () => Object.assign(socket, { onopen: null, onmessage: null, onclose: null }).close();
}

/** Like watchBySocket. */
function watchByPost(request, onAnswer, onClose) {
  const stop = new AbortController();
  const { signal } = stop;
  (async () => {
    try {
      for await (const result of stream('watch', request, { ...LONG, signal })) if (!signal.aborted) onAnswer({ result });
    } catch (error) {
      if (!signal.aborted && !(error instanceof Unreachable)) onAnswer({ error });
    }
    if (!signal.aborted) onClose();
  })();
  return () => stop.abort();
}

/**
 * Watches a range, and resumes after a lost connection without missing a change. Uses a WebSocket, because browsers allow
 * only a few HTTP connections per server. Behind a reverse proxy, a WebSocket may fail although other requests work, so the
 * watch alternates with a streaming POST until one of the two connects.
 */
export class Watch {
  static #usesSocket = true;

  isConnected = false;

  #range;
  #listener;
  #close = () => {};
  #timer = 0;
  #nextRevision = 0;

  /** `listener` has `onEvents(events)`, `onGap(revision)` if changes before that revision are compacted, and `onEnd(error)`. */
  constructor(range, listener) {
    this.#range = range;
    this.#listener = listener;
    this.reconnect();
  }

  reconnect() {
    this.end();
    const request = { create_request: { ...this.#range, start_revision: String(this.#nextRevision) } };
    const usesSocket = Watch.#usesSocket;
    const sentToken = token;
    const onAnswer = (answer) => {
      Watch.#usesSocket = usesSocket;
      this.#receive(answer, sentToken);
    };
    const onClose = () => {
      const triesPost = usesSocket && !this.isConnected;
      if (!this.isConnected) Watch.#usesSocket = !usesSocket;
      this.#retry(triesPost ? 0 : RECONNECT_MS);
    };
    this.#close = (usesSocket ? watchBySocket : watchByPost)(request, onAnswer, onClose);
    this.#timer = setTimeout(onClose, TIMEOUT_MS);
  }

  end() {
    clearTimeout(this.#timer);
    this.isConnected = false;
    this.#close();
  }

  #retry(delayMs = RECONNECT_MS) {
    this.end();
    this.#timer = setTimeout(() => this.reconnect(), delayMs);
  }

  #receive({ result, error }, sentToken) {
    if (Number(result?.compact_revision) > 0) {
      this.#nextRevision = Number(result.compact_revision);
      this.#listener.onGap(this.#nextRevision);
      this.reconnect();
    } else if (error || result.canceled) {
      const failure = new ApiError(error?.code ?? error?.grpc_code, error?.message ?? result.cancel_reason ?? '');
      if (failure.mayPass || isLoginGone(failure)) {
        this.#retry();
        reportEndedLogin(failure, sentToken);
      } else {
        this.end();
        this.#listener.onEnd(failure);
      }
    } else {
      clearTimeout(this.#timer);
      this.isConnected = true;
      const { events = [], header } = result;
      if (events.length > 0) this.#nextRevision = Number(events.at(-1).kv.mod_revision) + 1;
      this.#nextRevision ||= Number(header.revision) + 1;
      this.#listener.onEvents(events);
    }
  }
}
