// Small plots of the last hour, a line for each member.

import { h } from './dom.js';
import { duration } from './format.js';
import { t } from './text.js';

const HEIGHT = 72;
const CURRENT_STEPS = 1.5;
const MIN_SAMPLES = 60; // the minimum width, in measurements

/** The least round number that is not below `value`. */
export function ceiling(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((step) => step * power >= value) * power;
}

const time = (seconds) => new Date(seconds * 1000).toLocaleTimeString(document.documentElement.lang, { hour: '2-digit', minute: '2-digit' });

export class Plot {
  #pointed = null; // the pointer's position, from 0 to 1

  /** `format` writes a value, and `roof` gives the top of the plot for the highest one. */
  constructor(title, field, format, roof = ceiling) {
    Object.assign(this, { title, field, format, roof });
  }

  #point({ currentTarget, clientX }) {
    const area = currentTarget.getBoundingClientRect();
    this.#pointed = (clientX - area.left) / area.width;
  }

  /** `lines`: [{ name, color, values, last, step }], whose last value was measured at `last`. `isOld`: that was not just now. */
  render(lines, isOld) {
    const { title, format } = this;
    const end = Math.max(...lines.map((line) => line.last), 0);
    const step = lines[0]?.step ?? 10;
    const top = this.roof(Math.max(...lines.flatMap((line) => line.values), 0));
    const width = Math.max(MIN_SAMPLES, ...lines.map((line) => line.values.length)); // a step for each measurement
    const place = (line, i) => width - (end - line.last) / line.step - (line.values.length - 1 - i);
    const x = this.#pointed === null ? width : Math.round(this.#pointed * width);
    // Members measure at different moments, so a value stays current for a little longer than a step.
    const indexAt = (line) => (x === width && end - line.last <= CURRENT_STEPS * line.step ? line.values.length - 1 : Math.round(x - place(line, 0)));
    const found = lines.map((line) => [line.name, line.values[indexAt(line)]])
      .filter(([, value]) => value !== undefined);
    const named = found.map(([name, value]) => `${name} ${format(value)}`);
    const legend = found.length === 0 ? '–'
      : this.#pointed === null ? format(Math.max(...found.map(([, value]) => value))) : [time(end - (width - x) * step), ...named].join(' · ');
    const polyline = (line) => {
      const points = line.values.map((value, i) => `${place(line, i)},${(HEIGHT - 2 - (value / top) * (HEIGHT - 6)).toFixed(1)}`);
      if (points.length === 1) points.unshift(`${place(line, 0) - 1},${points[0].split(',')[1]}`);
      return h('polyline', { points: points.join(' '), class: `line line-${line.color}` });
    };
    return h('figure', { class: ['plot', this.#pointed !== null && 'pointed'] },
      h('figcaption', {}, h('span', {}, title), h('span', { class: 'plot-now' }, legend)),
      h('div', { class: 'plot-field' },
        h('svg', {
          viewBox: `0 0 ${width} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': `${title}: ${named.join(', ')}`,
          on: { pointermove: (event) => this.#point(event), pointerleave: () => (this.#pointed = null) },
        }, lines.map(polyline), this.#pointed !== null && h('line', { x1: x, x2: x, y1: 0, y2: HEIGHT, class: 'cursor' })),
        h('span', { class: 'plot-top' }, format(top))),
      h('div', { class: 'plot-times' }, (isOld && end > 0 ? [time(end - width * step), time(end)] : [t('{time} ago', { time: duration(width * step) }), t('now')])
        .map((text) => h('span', {}, text))));
  }
}
