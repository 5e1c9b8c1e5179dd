// Data that leaves the page: files, the clipboard, and commands to copy.

import { h } from './dom.js';
import { toast } from './messages.js';
import { t } from './text.js';
import { iconButton } from './widgets.js';

/** A harmless name for a file with the content of a key or prefix. May be empty. */
export const fileName = (key) => key.replace(/[^\w.-]+/g, '_').replace(/^[._-]+|_$/g, '').slice(0, 200);

/** Gives the browser a file of these texts, bytes or blobs. */
export function download(pieces, name) {
  const href = URL.createObjectURL(new Blob(pieces, { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/** Browsers offer no clipboard API over plain HTTP to a remote host. */
function copyBySelection(text) {
  const focused = document.activeElement;
  const area = Object.assign(document.createElement('textarea'), { value: text, className: 'off-screen' });
  (document.querySelector('dialog[open]') ?? document.body).append(area);
  area.select();
  const isCopied = document.execCommand('copy');
  area.remove();
  focused.focus();
  return isCopied;
}

export async function copy(text) {
  const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false) || copyBySelection(text);
  toast(isCopied ? t('Copied.') : t('The browser does not allow copying.'), { bad: !isCopied });
}

/** Shows the equivalent command for copying. */
export function commandLine(command, label = t('The same on the command line')) {
  // A shell word ends at a zero byte, so the command would name another key.
  const text = /\$'[^']*\\x00/.test(command) ? t('The name of this key cannot be written in a shell.') : command;
  return h('div', { class: 'command-line' }, h('span', { class: 'label' }, label),
    h('div', { class: 'command' }, h('code', {}, text), iconButton('copy', t('Copy'), () => copy(text))));
}
