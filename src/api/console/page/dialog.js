// The one dialog for all actions. The dialog lists what will happen, runs the action, and reports every failure.

import { login } from './api.js';
import { Source } from './data.js';
import { h, mount, redraw } from './dom.js';
import { explain, Task } from './messages.js';
import { commandLine } from './output.js';
import { suspend } from './suspended.js';
import { counted, t } from './text.js';
import { iconButton, keyName, paged } from './widgets.js';

/**
 * Shows `render()` in a modal <dialog>, and returns a function that closes the dialog. Escape and a click outside call
 * `dismiss(isClick)`. `onClose` runs once, also at the end of a login, after `onLoginEnd`.
 */
export function openModal(render, { label, kind = '', dismiss, onClose = () => {}, onLoginEnd = () => {} }) {
  const dialog = Object.assign(document.createElement('dialog'), { className: kind, ariaLabel: label });
  const listeners = new AbortController();
  const listen = (target, type, listener) => target.addEventListener(type, listener, { signal: listeners.signal });
  const unmount = mount(dialog, render);
  const close = () => {
    if (listeners.signal.aborted) return;
    listeners.abort();
    dialog.close();
    unmount();
    onClose();
    redraw();
  };
  // A selection that is dragged out of the dialog also ends with a click on the backdrop.
  let isPressedOutside = false;
  listen(dialog, 'pointerdown', (event) => (isPressedOutside = event.target === dialog));
  listen(dialog, 'click', (event) => event.target === dialog && isPressedOutside && dismiss(true));
  listen(document, 'keydown', (event) => {
    if (event.key !== 'Escape' || event.isComposing) return;
    event.preventDefault();
    event.stopPropagation();
    dismiss(false);
  });
  // Browsers close a dialog for other reasons too, such as a phone's back gesture.
  listen(dialog, 'close', () => {
    dialog.showModal();
    dismiss(false);
  });
  listen(login, 'cleared', () => {
    onLoginEnd();
    close();
  });
  document.body.append(dialog);
  dialog.showModal();
  (dialog.querySelector('input, textarea, select') ?? dialog.querySelector('[type=submit]'))?.focus();
  return close;
}

/** `pagings` remembers how much of each list is shown. */
function renderEffects(effects, pagings) {
  const sorted = effects.filter(Boolean).sort((a, b) => Boolean(b.isDeletion) - Boolean(a.isDeletion));
  return sorted.length > 0 && h('ul', { class: 'effects' }, sorted.map(({ text, isDeletion, keys = [], unlisted = 0 }, i) =>
    h('li', { class: isDeletion && 'deletion' }, h('p', {}, text),
      keys.length > 0 && h('ul', { class: 'examples', tabindex: 0 },
        paged(keys, (pagings[i] ??= {}), (key) => h('li', {}, keyName(key))),
        unlisted > 0 && h('li', {}, counted(unlisted, 'and {n} more key', 'and {n} more keys'))))));
}

/** Runs the effects that have a `run`, in their order, and records what is done. */
async function runSteps(effects, task) {
  const done = [];
  for (const { text, run } of effects.filter((effect) => effect?.run)) {
    await run();
    done.push(text);
    task.progress = t('Done so far: {steps}', { steps: done.join(' ') });
  }
}

/** Enter submits from every field; a text area needs Ctrl. A key that is held down since the menu submits nothing. */
function submitOnEnter(event) {
  if (event.key !== 'Enter' || event.isComposing) return;
  const isArea = event.target.matches('textarea');
  if (isArea ? !event.ctrlKey && !event.metaKey : !event.repeat && !event.target.matches('input, select')) return;
  event.preventDefault();
  if (!event.repeat) event.currentTarget.requestSubmit();
}

/**
 * Opens a dialog, and returns a function that closes the dialog. `describe()` is called for each redraw, and returns:
 *
 * - `content`: texts and fields.
 * - `effects`: all that will happen, as { text, isDeletion, keys, unlisted, command, run }, with gaps. Deletions are shown first.
 * - `confirmation`: texts and fields below the effects.
 * - `command`: the equivalent command, if the effects have none.
 * - `label`, `danger`: of the submit button. Without a label, the dialog only informs. `buttons` are further buttons.
 * - `check()`: throws to refuse the action.
 * - `submit(task)`: runs after the effects' `run`. The dialog then closes, unless `staysOpen` is set.
 *
 * The description that the user saw last is the one that runs. If the dialog is closed meanwhile, the action continues, and
 * a message reports a failure. The user cannot close a `locked` dialog. A dialog that `resumes` opens again after an expired login.
 */
export function openDialog(title, describe, options = {}) {
  const { wide = false, locked = false, onlyReads = false, resumes = false, onClose = () => {} } = options;
  const pagings = [];
  let isOpen = true;
  let isEdited = false;
  let task = null;
  let failure = '';
  let shown = null;

  const dismiss = (isClick) => {
    if (locked || (isClick && isEdited)) return;
    if (!task && document.querySelector('dialog textarea')?.value && !confirm(t('Discard what you have typed?'))) return;
    close();
  };

  const onSubmit = async (event) => {
    event.preventDefault();
    if (task || !shown.label) return;
    const { effects = [], check, submit, staysOpen } = shown;
    failure = '';
    task = new Task(title.replace(/[?？]$/, ''), { isWatched: () => isOpen, onlyReads });
    const isDone = await task.run(async (running) => {
      await check?.();
      await runSteps(effects, running);
      await submit?.(running);
    });
    failure = task.failure;
    task = null;
    if (isDone && !staysOpen) close();
  };

  const render = () => {
    if (!task) shown = describe();
    const { content, effects = [], confirmation, label, danger, buttons } = shown;
    const command = shown.command ?? effects.map((effect) => effect?.command).filter(Boolean).join('\n');
    return h('form', { on: { submit: onSubmit, input: () => (isEdited = true), keydown: submitOnEnter } },
      h('header', {}, h('h2', {}, title), !locked && iconButton('close', t('Close'), () => dismiss(false))),
      h('div', { class: 'dialog-content' }, content, renderEffects(effects, pagings), confirmation, command && commandLine(command)),
      failure && h('p', { class: 'problem', role: 'alert' }, failure),
      label && h('footer', {}, h('span', { class: 'soft progress' }, task && (task.progress || t('Working…'))), buttons,
        // A disabled button would lose the focus. A button for another action must not inherit the focus.
        h('button', { key: label, type: 'submit', class: ['button', danger ? 'danger' : 'primary'], 'aria-disabled': task && 'true' }, h('span', {}, label))));
  };

  const close = openModal(render, {
    label: title,
    kind: wide ? 'wide' : '',
    dismiss,
    onLoginEnd: () => resumes && suspend(() => openDialog(title, describe, options)),
    onClose: () => {
      isOpen = false;
      onClose();
    },
  });
  return close;
}

/**
 * A dialog for an action whose effects have to be read first, with `load(signal)`. Calls `describe(value, source)`, where
 * `value` is undefined until then. The action cannot run without a preview, and the preview changes only with `source.reset()`.
 */
export function openPreviewDialog(title, load, describe, options = {}) {
  const preview = new Source(load, { isFixed: true });
  return openDialog(title, () => {
    const { value, error } = preview;
    const description = describe(value, preview);
    if (value !== undefined) return { ...description, content: [description.content] };
    const check = () => {
      throw new Error(error ? t('Nothing was changed, because there is no preview.') : t('Nothing was changed, because the preview was not ready. Check it, and confirm again.'));
    };
    const status = h('p', { class: error ? 'problem' : 'soft', role: 'status' }, error ? explain(error) : t('Comparing…'));
    return { ...description, content: [description.content, status], check };
  }, { ...options, onClose: () => preview.end() });
}
