// Time series charts.

import { formatSecond, today } from './time.js';
import { h, svg } from './ui.js';

const width = 300;
const height = 72;

// chart returns a card with the current value and a line chart. show takes [time, value] points, oldest first, with
// times in Unix milliseconds; a null value leaves a gap. Its option max fixes the top of the scale, and text is a note
// next to the value.
export function chart(title, format) {
	const line = svg('path.line');
	const area = svg('path.area');
	const now = h('strong', '–');
	const note = h('span.muted');
	const peak = h('span.peak');
	const axis = h('div.axis');
	const plot = svg(
		'svg',
		{ viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
		svg('path.line.ticks', { d: [0, width / 2, width].map((x) => `M${x} ${height}v4`).join('') }),
		area,
		line,
	);
	const el = h('section.card.chart', h('h2', title), h('div.now', now, note), h('div.plot', peak, plot, axis));

	function show(points, { text = '', max = 0 } = {}) {
		const last = points.at(-1)?.[1] ?? null;
		now.textContent = last === null ? '–' : format(last);
		note.textContent = text;
		const highest = points.reduce((largest, [, value]) => Math.max(largest, value ?? 0), 0);
		peak.textContent = highest ? 'max ' + format(highest) : '';
		const begin = points[0]?.[0] ?? 0;
		const span = (points.at(-1)?.[0] ?? 0) - begin || 1;
		axis.replaceChildren(...(points.length > 1 ? timeLabels(begin, span) : []));
		const scale = max || highest * 1.15 || 1;
		const runs = splitAtGaps(points).map((run) =>
			run.map(([time, value]) =>
				[((time - begin) / span) * width, height - 2 - Math.min(value / scale, 1) * (height - 6)].map((n) =>
					n.toFixed(1),
				),
			),
		);
		line.setAttribute('d', runs.map((run) => 'M' + run.join('L')).join(''));
		area.setAttribute(
			'd',
			runs.map((run) => `M${run[0][0]} ${height}L${run.join('L')}L${run.at(-1)[0]} ${height}Z`).join(''),
		);
	}

	return { el, show };
}

// timeLabels returns the labels for the start, the middle and the end of an axis. Today's date is left out for space.
function timeLabels(begin, span) {
	const isToday = formatSecond(begin).startsWith(today());
	return [begin, begin + span / 2, begin + span].map((time) =>
		h('time', { datetime: new Date(time).toISOString() }, formatSecond(time).slice(isToday ? 11 : 0)),
	);
}

// splitAtGaps splits points into runs without null values.
function splitAtGaps(points) {
	const runs = [[]];
	for (const point of points) {
		if (point[1] === null) {
			runs.push([]);
		} else {
			runs.at(-1).push(point);
		}
	}
	return runs.filter((run) => run.length > 0);
}
