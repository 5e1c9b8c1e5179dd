// A client of the cluster's ordinary JSON API. Each request carries the login token in a header, which no other site can
// make a browser send.
//
// Keys are binary strings here: a character for each byte, so that their order is the store's.

const TOKEN = 'kvorum.token';

let token = sessionStorage.getItem(TOKEN) ?? '';
let aheadMs = 0; // how far the member's clock is ahead of the browser's

/** Unix seconds by the member's clock, which all reported times use. */
export const now = () => (Date.now() + aheadMs) / 1000;

/** Emits 'ended' when the server no longer accepts the login. */
export const login = new EventTarget();

export class ApiError extends Error {
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/** No answer came from the member. */
export class Unreachable extends ApiError {
  constructor() {
    super(14, 'the member does not answer');
  }
}

const UNAUTHENTICATED = 16;

const isLoginGone = (code, message) =>
  code === UNAUTHENTICATED || /invalid auth token|user name is empty|revision of auth store is old/.test(message);

/** POSTs to /v3/… and returns the response. Throws an ApiError with a gRPC code. */
export async function call(path, body = {}, { quiet = false, signal } = {}) {
  const headers = { 'Content-Type': 'application/json' };
  if (token) headers.Authorization = token;
  const sent = token;
  let response;
  let answer;
  try {
    response = await fetch(`../v3/${path}`, { method: 'POST', headers, body: JSON.stringify(body), signal });
    answer = await response.json();
  } catch (error) {
    if (error.name === 'AbortError') throw error;
    throw new Unreachable();
  }
  const date = Date.parse(response.headers.get('date'));
  // The date has a resolution of one second, so small differences are ignored.
  if (date) aheadMs = Math.abs(date - Date.now()) > 2000 ? date - Date.now() : 0;
  if (response.ok) return answer;
  const message = answer.message ?? answer.error ?? response.statusText;
  if (isLoginGone(answer.code, message) && !quiet && sent === token) login.dispatchEvent(new Event('ended'));
  throw new ApiError(answer.code, message);
}

export async function logIn(name, password) {
  const answer = await call('auth/authenticate', { name, password }, { quiet: true });
  token = answer.token;
  sessionStorage.setItem(TOKEN, token);
}

export function forgetLogin() {
  token = '';
  sessionStorage.removeItem(TOKEN);
}

export const hasLogin = () => token !== '';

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
export async function read(key, { serializable = false } = {}) {
  const answer = await call('kv/range', { key: toBase64(key), serializable });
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

/**
 * Watches a range: calls `onResponse(response)` for each response, and finally `ended(reason)`. Returns a cancel function. Uses a
 * WebSocket, because browsers allow only a few HTTP connections per server.
 */
export function watch(range, onResponse, ended) {
  const url = new URL('../v3/watch', location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const socket = new WebSocket(url, token ? ['Bearer', token] : []);
  let stopped = false;
  const end = (reason) => {
    if (!stopped) ended(reason);
    stopped = true;
    socket.close();
  };
  socket.onopen = () => socket.send(JSON.stringify({ create_request: { ...range, prev_kv: true } }));
  socket.onmessage = ({ data }) => {
    if (stopped) return;
    const message = JSON.parse(data);
    if (message.error) return end(message.error.message);
    if (message.result.canceled) return end(message.result.cancel_reason || 'the watch was ended');
    onResponse(message.result);
  };
  socket.onclose = () => end('the connection was closed');
  return () => {
    stopped = true;
    socket.close();
  };
}
