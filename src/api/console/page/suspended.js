// Work that survives an expired login. The work stays in memory and off the screen, and only the same user gets it back.

let suspended = [];

/** For a listener of the login's event 'cleared'. `resume()` runs after the next login, unless the work is discarded. */
export function suspend(resume) {
  suspended.push(resume);
}

export const hasSuspendedWork = () => suspended.length > 0;

export function discardSuspendedWork() {
  suspended = [];
}

export function resumeSuspendedWork() {
  suspended.splice(0).forEach((resume) => resume());
}
