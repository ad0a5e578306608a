// Charts of numbers over time.

import { h, svg } from './ui.js';

const width = 300;
const height = 72;

// chart is a card with the present value and a line of those before. show takes points [time, value], oldest first; a
// value of null is a gap. max, if there is one, is a limit that the line is seen against.
export function chart(title, format) {
	const line = svg('path.line');
	const area = svg('path.area');
	const now = h('strong', '–');
	const note = h('span.muted');
	const top = h('span.top');
	const picture = svg(
		'svg',
		{ viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
		area,
		line,
	);
	const el = h('section.card.chart', h('h2', title), h('div.now', now, note), h('div.plot', top, picture));

	function show(points, { text = '', max = 0 } = {}) {
		const last = points.at(-1)?.[1] ?? null;
		now.textContent = last === null ? '–' : format(last);
		note.textContent = text;
		const highest = points.reduce((most, [, value]) => Math.max(most, value ?? 0), 0);
		top.textContent = highest ? 'max ' + format(highest) : '';
		const begin = points[0]?.[0] ?? 0;
		const span = (points.at(-1)?.[0] ?? 0) - begin || 1;
		const scale = max || highest * 1.15 || 1;
		const parts = unbroken(points).map((part) =>
			part.map(([time, value]) =>
				[((time - begin) / span) * width, height - 2 - Math.min(value / scale, 1) * (height - 6)].map((n) =>
					n.toFixed(1),
				),
			),
		);
		line.setAttribute('d', parts.map((part) => 'M' + part.join('L')).join(''));
		area.setAttribute(
			'd',
			parts.map((part) => `M${part[0][0]} ${height}L${part.join('L')}L${part.at(-1)[0]} ${height}Z`).join(''),
		);
	}

	return { el, show };
}

// unbroken cuts points at the gaps.
function unbroken(points) {
	const parts = [[]];
	for (const point of points) {
		if (point[1] === null) {
			parts.push([]);
		} else {
			parts.at(-1).push(point);
		}
	}
	return parts.filter((part) => part.length > 0);
}
