// Small plots of the last hour, a line for each member.

import { drawing, h } from './dom.js';
import { duration } from './format.js';
import { t } from './text.js';

const HEIGHT = 72;
const MIN_SAMPLES = 60; // the minimum width, in measurements

/** The least round number that is not below `value`. */
export function ceiling(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((step) => step * power >= value) * power;
}

const time = (seconds) => new Date(seconds * 1000).toLocaleTimeString(document.documentElement.lang, { hour: '2-digit', minute: '2-digit' });

/**
 * `lines`: [{ name, color, values, last, step }], whose last value was measured at `last`. `format` writes a value;
 * `roof` gives the top of the plot for the highest one.
 */
export function plot(title, lines, format, roof = ceiling) {
  const end = Math.max(...lines.map((line) => line.last), 0);
  const top = roof(Math.max(...lines.flatMap((line) => line.values), 0));
  const width = Math.max(MIN_SAMPLES, ...lines.map((line) => line.values.length)); // a step for each measurement
  const place = (line, i) => width - (end - line.last) / line.step - (line.values.length - 1 - i);
  const now = lines.map((line) => line.values.at(-1)).filter((value) => value !== undefined);
  const most = now.length > 0 ? format(Math.max(...now)) : '–';
  const legend = h('span', { class: 'plot-now' }, most);
  const caption = h('figcaption', {}, h('span', {}, title), legend);
  const svg = drawing('svg', {
    viewBox: `0 0 ${width} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img',
    'aria-label': `${title}: ${lines.map((line) => `${line.name} ${line.values.length > 0 ? format(line.values.at(-1)) : '–'}`).join(', ')}`,
  });
  for (const line of lines) {
    const points = line.values.map((value, i) => `${place(line, i)},${(HEIGHT - 2 - (value / top) * (HEIGHT - 6)).toFixed(1)}`);
    if (points.length === 1) points.unshift(`${place(line, 0) - 1},${points[0].split(',')[1]}`);
    svg.append(drawing('polyline', { points: points.join(' '), class: `line line-${line.color}` }));
  }
  const cursor = drawing('line', { y1: 0, y2: HEIGHT, class: 'cursor' });
  const figure = h('figure', { class: 'plot' }, caption, h('div', { class: 'plot-field' }, svg, h('span', { class: 'plot-top' }, format(top))),
    h('div', { class: 'plot-times' }, h('span', {}, t('{time} ago', { time: duration(width * (lines[0]?.step ?? 10)) })), h('span', {}, t('now'))));
  svg.addEventListener('pointermove', (event) => {
    const area = svg.getBoundingClientRect();
    const x = Math.round(((event.clientX - area.left) / area.width) * width);
    const parts = lines.map((line) => {
      const value = line.values[Math.round(x - place(line, 0))];
      return value === undefined ? null : `${line.name} ${format(value)}`;
    }).filter(Boolean);
    cursor.setAttribute('x1', x);
    cursor.setAttribute('x2', x);
    svg.append(cursor);
    legend.textContent = parts.length > 0 ? `${time(end - (width - x) * (lines[0]?.step ?? 10))} · ${parts.join(' · ')}` : '–';
    figure.classList.add('pointed');
  });
  svg.addEventListener('pointerleave', () => {
    cursor.remove();
    legend.textContent = most;
    figure.classList.remove('pointed');
  });
  return figure;
}
