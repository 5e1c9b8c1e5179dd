// Detects the format of values, and displays them.

import { fromBytes, toBytes, toText, toTextOfBeginning } from './api.js';

const MAX_TEXT = 64 << 10; // shown at first; more takes a browser seconds
const MAX_BYTES = 4 << 10;
const DEEPEST_LINE = 16; // of JSON: deeper, the spaces could be a thousand times the value
const PREVIEW_BYTES = 160;
const KUBERNETES = 'k8s\0';
const CONTROLS = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/**
 * Classifies a value (a binary string): { kind, text, shown, editable }. `text` is null for binary data. `shown` is for
 * display, and may be reformatted.
 */
export function describe(binary) {
  if (binary === '') return { kind: 'empty', text: '', shown: '', editable: true };
  if (binary.startsWith(KUBERNETES)) {
    const shown = kubernetes(binary.slice(KUBERNETES.length));
    if (shown !== null) return { kind: 'Kubernetes', text: null, shown, editable: false };
  }
  const text = toText(binary);
  if (text === null || CONTROLS.test(text)) {
    return { kind: 'bytes', text: null, shown: hexDump(binary.slice(0, MAX_BYTES)) + (binary.length > MAX_BYTES ? '\n…' : ''), editable: binary.length <= MAX_BYTES };
  }
  if (isJson(text)) return { kind: 'JSON', text, shown: layOutJson(text), editable: true };
  return { kind: isYaml(text) ? 'YAML' : 'text', text, shown: text, editable: true };
}

/** A one-line preview of a value. */
export function preview(binary) {
  if (binary.startsWith(KUBERNETES)) return describe(binary).shown.slice(0, PREVIEW_BYTES).replace(/\s+/g, ' ');
  const text = toTextOfBeginning(binary.slice(0, PREVIEW_BYTES));
  return text === null || CONTROLS.test(text) ? toHex(binary.slice(0, PREVIEW_BYTES / 4)).replaceAll('\n', ' ') : text.replace(/\s+/g, ' ').trim();
}

export const isLong = (shown) => shown.length > MAX_TEXT;
export const beginning = (shown) => shown.slice(0, MAX_TEXT);

export function isJson(text) {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const isYaml = (text) =>
  /^---\s/.test(text) || (text.match(/^[ \t]*(- )?["']?[\p{L}\p{N}_./-]+["']?:(\s|$)/gmu) ?? []).length >= 2;

/** The same JSON with a line for each member. Numbers and texts stay as they are written. */
export function layOutJson(text) {
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g) ?? [];
  let out = '';
  let depth = 0;
  const line = () => (depth > DEEPEST_LINE ? '' : `\n${'  '.repeat(depth)}`);
  tokens.forEach((token, i) => {
    if (token === '{' || token === '[') {
      depth += 1;
      out += token;
      if (tokens[i + 1] !== '}' && tokens[i + 1] !== ']') out += line();
    } else if (token === '}' || token === ']') {
      depth -= 1;
      if (tokens[i - 1] !== '{' && tokens[i - 1] !== '[') out += line();
      out += token;
    } else if (token === ',') {
      out += token + line();
    } else {
      out += token === ':' ? ': ' : token;
    }
  });
  return out;
}

/** JSON or YAML in pieces: [text, class]. */
export function highlight(shown, kind) {
  const pattern = {
    JSON: /("(?:[^"\\]|\\.)*")(\s*:)?|\b(?:true|false|null)\b|-?\d[\d.eE+-]*/g,
    YAML: /^([ \t]*(?:- )*)([^\s:#"'][^:#\n]*|"[^"\n]*"|'[^'\n]*')(:)(?=\s|$)|(#.*)$/gm,
    Kubernetes: /^([ \t]*(?:- )*)([^\s:#"'][^:#\n]*)(:)(?=\s|$)/gm,
  }[kind];
  if (!pattern) return [[shown, '']];
  const pieces = [];
  let at = 0;
  for (const match of shown.matchAll(pattern)) {
    pieces.push([shown.slice(at, match.index), '']);
    if (kind === 'JSON') {
      const name = match[2] !== undefined ? 'name' : match[1] !== undefined ? 'string' : 'literal';
      pieces.push([match[1] ?? match[0], name], [match[2] ?? '', '']);
    } else if (match[4] !== undefined) {
      pieces.push([match[0], 'comment']);
    } else {
      pieces.push([match[1], ''], [match[2], 'name'], [match[3], '']);
    }
    at = match.index + match[0].length;
  }
  pieces.push([shown.slice(at), '']);
  return pieces.filter(([text]) => text !== '');
}

export function hexDump(binary) {
  const lines = [];
  for (let at = 0; at < binary.length; at += 16) {
    const part = binary.slice(at, at + 16);
    const hex = [...part].map((c) => c.charCodeAt(0).toString(16).padStart(2, '0'));
    const left = hex.slice(0, 8).join(' ').padEnd(23);
    const right = hex.slice(8).join(' ').padEnd(23);
    lines.push(`${at.toString(16).padStart(6, '0')}  ${left}  ${right}  ${part.replace(/[^\x20-\x7e]/g, '·')}`);
  }
  return lines.join('\n');
}

export const toHex = (binary) =>
  [...binary].map((c, i) => c.charCodeAt(0).toString(16).padStart(2, '0') + (i % 16 === 15 ? '\n' : ' ')).join('').trim();

/** Parses hex such as "0a ff", in any case and with any spacing. Returns null for invalid input. */
export function fromHex(text) {
  const digits = text.replace(/\s+/g, '');
  if (!/^([0-9a-f]{2})*$/i.test(digits)) return null;
  return fromBytes(Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16)));
}

// Kubernetes stores objects as Protocol Buffers after "k8s\0": a type and the object's bytes. Common fields are shown by
// name, and the others by number.

function fields(bytes) {
  const found = [];
  let at = 0;
  const varint = () => {
    let value = 0n;
    for (let shift = 0n; at < bytes.length && shift < 70n; shift += 7n) {
      const byte = bytes[at++];
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return null;
  };
  while (at < bytes.length) {
    const tag = varint();
    if (tag === null || tag >> 3n === 0n || tag >> 3n > 20000n) return null;
    const type = Number(tag & 7n);
    let value;
    if (type === 0) {
      value = varint();
      if (value === null) return null;
    } else {
      const length = type === 2 ? Number(varint() ?? -1) : { 1: 8, 5: 4 }[type] ?? -1;
      if (length < 0 || at + length > bytes.length) return null;
      value = bytes.subarray(at, at + length);
      at += length;
    }
    found.push({ number: Number(tag >> 3n), type, value });
  }
  return found;
}

const plain = (bytes) => toText(fromBytes(bytes)) ?? '';

const quoted = (text) => (/^[\w./@ -]*$/.test(text) && text.trim() === text && text !== '' ? text : JSON.stringify(text));

function unnamed(list, indent) {
  return list.map(({ number, type, value }) => {
    const name = `${indent}${number}:`;
    if (type === 0) return `${name} ${value}`;
    if (type !== 2) return `${name} 0x${[...value].reverse().map((b) => b.toString(16).padStart(2, '0')).join('')}`;
    const text = toText(fromBytes(value));
    const isText = text !== null && !/[\x00-\x08\x0e-\x1f]/.test(text);
    const inner = value.length > 0 && !isText ? fields(value) : null;
    if (inner) return `${name}\n${unnamed(inner, `${indent}  `)}`;
    return `${name} ${isText ? quoted(text) : `(${value.length} bytes)`}`;
  }).join('\n');
}

const METADATA = { 1: 'name', 2: 'generateName', 3: 'namespace', 5: 'uid', 7: 'generation' };
const MAPS = { 11: 'labels', 12: 'annotations' };

function metadata(list) {
  const lines = ['metadata:'];
  const maps = {};
  for (const { number, type, value } of list) {
    const isFilled = type === 0 ? value !== 0n : value.length > 0;
    if (METADATA[number] && isFilled) {
      lines.push(`  ${METADATA[number]}: ${type === 0 ? value : quoted(plain(value))}`);
    } else if (number === 8) {
      const seconds = fields(value)?.find((each) => each.number === 1)?.value;
      if (seconds) lines.push(`  creationTimestamp: ${new Date(Number(seconds) * 1000).toISOString().replace('.000', '')}`);
    } else if (MAPS[number]) {
      const entry = fields(value) ?? [];
      const part = (n) => quoted(plain(entry.find((each) => each.number === n)?.value ?? new Uint8Array()));
      (maps[MAPS[number]] ??= []).push(`    ${part(1)}: ${part(2)}`);
    }
  }
  for (const [name, entries] of Object.entries(maps)) lines.push(`  ${name}:`, ...entries);
  return lines.join('\n');
}

function kubernetes(binary) {
  const unknown = fields(toBytes(binary));
  const type = unknown?.find(({ number }) => number === 1);
  const raw = unknown?.find(({ number }) => number === 2);
  if (!type || !raw) return null;
  const named = fields(type.value) ?? [];
  const part = (n) => plain(named.find(({ number }) => number === n)?.value ?? new Uint8Array());
  const object = fields(raw.value);
  if (object === null) return null;
  const about = object[0]?.number === 1 && object[0].type === 2 ? fields(object[0].value) : null;
  const rest = about ? object.slice(1) : object;
  return [`apiVersion: ${part(1)}`, `kind: ${part(2)}`, about && metadata(about), rest.length > 0 && unnamed(rest, '')]
    .filter(Boolean).join('\n');
}

// Differences.

const MAX_CELLS = 4e6;

/** The lines of two texts: [' ' | '-' | '+', line], those that both have once. */
export function differences(before, after) {
  const a = before.split('\n');
  const b = after.split('\n');
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head += 1;
  let tail = 0;
  while (tail < a.length - head && tail < b.length - head && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail += 1;
  const same = (lines) => lines.map((line) => [' ', line]);
  const left = a.slice(head, a.length - tail);
  const right = b.slice(head, b.length - tail);
  return [...same(a.slice(0, head)), ...middle(left, right), ...same(a.slice(a.length - tail))];
}

/** By the longest common sequence of lines. */
function middle(a, b) {
  if (a.length * b.length > MAX_CELLS) return [...a.map((line) => ['-', line]), ...b.map((line) => ['+', line])];
  const width = b.length + 1;
  const longest = new Uint32Array((a.length + 1) * width);
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      longest[i * width + j] = a[i] === b[j]
        ? longest[(i + 1) * width + j + 1] + 1
        : Math.max(longest[(i + 1) * width + j], longest[i * width + j + 1]);
    }
  }
  const lines = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push([' ', a[i]]);
      i += 1;
      j += 1;
    } else if (j >= b.length || (i < a.length && longest[(i + 1) * width + j] >= longest[i * width + j + 1])) {
      lines.push(['-', a[i++]]);
    } else {
      lines.push(['+', b[j++]]);
    }
  }
  return lines;
}
