// The data layer. Everything that a view shows comes from a Source, which reloads the data, knows the data's age, and
// retries after a failure.

import { isDenied, login } from './api.js';
import { redraw } from './dom.js';

const RETRY_MS = 2000;
const HIDDEN_MS = 60000;
const LATE_MS = 10000; // a reload this late means that the tab was hidden, or the computer was asleep
const MIN_REST_MS = 1000;
const MAX_REST_MS = 600000;
const MAX_FAILURE_REST_MS = 60000;
const REST_FACTOR = 20; // the rest after a costly load, as a multiple of the load's duration

const sources = new Set();

export class Source {
  /** The last result; undefined before the first one, and once the user may no longer read the data. */
  value = undefined;
  /** Why the last load has failed, or null. */
  error = null;
  /** When `value` arrived, as Date.now(). */
  loadedAt = 0;

  #load;
  #options;
  #stop = new AbortController();
  #loading = null;
  #queued = null;
  #timer = 0;
  #isDue = false;
  #isSuspect = false;
  #restsUntil = 0;
  #lateAt = Infinity;
  #lastDuration = 0;

  /**
   * `load(signal, previous)` returns the data. Options:
   * - `everyMs`: the time between loads.
   * - `follows(change)`: whether a change of a key calls for an earlier load.
   * - `isCostly`: rests between loads, so that the member spends little of its time on this source.
   * - `isFixed`: loads once, for a preview that must not change while the user reads.
   * - `runsHidden`: keeps loading, slowly, while the tab is hidden.
   */
  constructor(load, options = {}) {
    this.#load = load;
    this.#options = { everyMs: 30000, ...options };
    sources.add(this);
    this.#schedule(0);
  }

  /** Whether `value` may no longer be true. */
  get isOld() {
    return this.value !== undefined && !this.#options.isFixed && (this.error !== null || this.#isSuspect);
  }

  /** Seconds since `value` arrived. */
  get age() {
    return (Date.now() - this.loadedAt) / 1000;
  }

  /** Loads now. Resolves, and never rejects, once a load that began after this call has ended. */
  refresh() {
    if (!this.#loading) {
      this.#loading = this.#run().finally(() => (this.#loading = null));
      return this.#loading;
    }
    this.#queued ??= this.#loading.then(() => {
      this.#queued = null;
      return this.refresh();
    });
    return this.#queued;
  }

  /** Loads as soon as the source has rested. */
  soon() {
    if (this.#options.isFixed) return;
    if (this.#loading) this.#isDue = true;
    else this.#schedule(0);
  }

  /** Drops the value, because the question has changed, and loads after `delayMs`. */
  reset(delayMs = 0) {
    this.#stop.abort();
    this.#stop = new AbortController();
    Object.assign(this, { value: undefined, error: null });
    this.#restsUntil = 0;
    this.#schedule(delayMs);
  }

  /** Marks the value as old until the next load, which need not wait for a rest. */
  distrust() {
    this.#restsUntil = 0;
    this.#isSuspect = true;
  }

  /** `changes` is null if some are unknown. */
  notify(changes) {
    const { follows } = this.#options;
    if (follows && (changes === null || changes.some(follows))) this.soon();
  }

  end() {
    sources.delete(this);
    this.#stop.abort();
    clearTimeout(this.#timer);
    this.value = undefined;
  }

  #schedule(delayMs) {
    clearTimeout(this.#timer);
    if (!sources.has(this)) return;
    const { runsHidden, isFixed } = this.#options;
    const load = () => (!document.hidden || runsHidden || isFixed) && this.refresh();
    this.#timer = setTimeout(load, Math.max(delayMs, this.#restsUntil - performance.now()));
  }

  async #run() {
    if (!sources.has(this)) return;
    clearTimeout(this.#timer);
    this.#isDue = false;
    if (Date.now() > this.#lateAt) {
      this.distrust();
      redraw();
    }
    const { signal } = this.#stop;
    const began = performance.now();
    try {
      const value = await this.#load(signal, this.value);
      if (signal.aborted) return;
      Object.assign(this, { value, error: null, loadedAt: Date.now() });
      this.#isSuspect = false;
      if (this.#options.isCostly) this.#rest(performance.now() - began, MAX_REST_MS);
    } catch (error) {
      if (signal.aborted) return;
      this.error = error;
      if (isDenied(error)) this.value = undefined;
      this.#rest(this.#options.isCostly ? performance.now() - began : 0, MAX_FAILURE_REST_MS);
    }
    this.#scheduleNext();
    redraw();
  }

  #rest(duration, maxMs) {
    // A single slow load may only have waited for an election or the network, and must not freeze the view.
    const cost = Math.min(duration, this.#lastDuration);
    this.#lastDuration = duration;
    this.#restsUntil = performance.now() + Math.max(MIN_REST_MS, Math.min(REST_FACTOR * cost, maxMs));
  }

  #scheduleNext() {
    const { everyMs, isFixed, runsHidden } = this.#options;
    const mayPass = this.error?.mayPass ?? false;
    if (isFixed && !mayPass) return;
    const pause = runsHidden && document.hidden ? HIDDEN_MS : mayPass ? Math.min(RETRY_MS, everyMs) : everyMs;
    this.#lateAt = Date.now() + Math.max(pause, this.#restsUntil - performance.now()) + LATE_MS;
    this.#schedule(this.#isDue ? 0 : pause);
  }
}

export const refreshAll = () => sources.forEach((source) => source.soon());
export const distrustAll = () => sources.forEach((source) => source.distrust());
export const notifyAll = (changes) => sources.forEach((source) => source.notify(changes));

/** The sources whose data is old, the oldest first. */
export const oldSources = () => [...sources].filter((source) => source.isOld).sort((a, b) => a.loadedAt - b.loadedAt);

document.addEventListener('visibilitychange', () => document.hidden || refreshAll());
login.addEventListener('cleared', () => sources.forEach((source) => source.end()));
