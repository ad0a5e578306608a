// A line plot with labeled axes. Pointing at it shows a value, and dragging across it selects a range.

import { h, svg } from '../../ui.js';

// width and height of the coordinate system, which is stretched to fit
const size = 1000;
// with more points, only the line is drawn
const maxDots = 60;
// as a fraction of the width
const minDrag = 0.01;

// linePlot returns {el, show}. show(points, band) draws [x, y] points in ascending order of x, and shades the polygon
// band. Points that are not finite are left out. If select is given, it is called with the ends of a dragged range.
/**
 * @param {string} label
 * @param {{formatX: Function, formatY: Function, select?(from: number, to: number): void}} options
 */
export function linePlot(label, { formatX, formatY, select }) {
	const [area, line, dots] = [svg('path.area'), svg('path.line'), svg('path.line.dots')];
	const [cursor, selection] = [svg('path.line.cursor'), svg('path.area')];
	const [yAxis, xAxis, readout] = [h('div.y'), h('div.x'), h('p.readout')];
	let points = [];
	let x = scale([]);
	let dragStart = null;

	function position(event) {
		const { left, width } = canvas.getBoundingClientRect();
		return Math.min(Math.max((event.clientX - left) / width, 0), 1);
	}

	function move(event) {
		const at = position(event);
		const distance = (point) => Math.abs(x.fraction(point[0]) - at);
		if (points.length > 0) {
			const nearest = points.reduce((a, b) => (distance(b) < distance(a) ? b : a));
			readout.textContent = `${formatX(nearest[0])}: ${formatY(nearest[1])}`;
			cursor.setAttribute('d', `M${x.fraction(nearest[0]) * size} 0V${size}`);
		}
		if (dragStart !== null) {
			selection.setAttribute('d', `M${dragStart * size} 0V${size}H${at * size}V0Z`);
		}
	}

	function press(event) {
		if (select) {
			dragStart = position(event);
			canvas.setPointerCapture(event.pointerId);
		}
	}

	function release(event) {
		const [from, to] = [dragStart ?? NaN, position(event)].sort((a, b) => a - b);
		clear();
		if (to - from > minDrag && points.length > 1) {
			select(x.value(from), x.value(to));
		}
	}

	function clear() {
		dragStart = null;
		readout.textContent = '';
		[cursor, selection].forEach((path) => path.removeAttribute('d'));
	}

	const canvas = svg(
		'svg',
		{ viewBox: `0 0 ${size} ${size}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
		{ onpointermove: move, onpointerdown: press, onpointerup: release, onpointerleave: clear },
		[svg('path.line.cursor', { d: `M0 0H${size}M0 ${size / 2}H${size}` }), area, line, dots, cursor, selection],
	);

	function show(all, band = []) {
		const finite = (list) => list.filter((point) => point.every(Number.isFinite));
		[points, band] = [finite(all), finite(band)];
		x = scale(points.map(([at]) => at));
		const y = scale([...points, ...band].map(([, value]) => value));
		const place = ([at, value]) => [x.fraction(at), 1 - y.fraction(value)].map((f) => (f * size).toFixed(1));
		const path = (list) => (list.length > 0 ? 'M' + list.map(place).join('L') : '');
		line.setAttribute('d', path(points));
		area.setAttribute('d', path(band));
		dots.setAttribute('d', points.length > maxDots ? '' : points.map((point) => `M${place(point)}h0`).join(''));
		yAxis.replaceChildren(...y.ticks.map((value) => h('span', formatY(value))));
		xAxis.replaceChildren(...x.ticks.map((value) => h('span', formatX(value))));
	}

	return { el: h('div.line-plot', readout, yAxis, canvas, xAxis), show };
}

// scale maps the range of values to [0, 1] and back. It works with halves, whose differences cannot overflow.
function scale(values) {
	const [low, high] = [Math.min(...values), Math.max(...values)];
	const value = (fraction) => low * (1 - fraction) + high * fraction;
	return {
		value,
		fraction: (v) => (low < high ? (v / 2 - low / 2) / (high / 2 - low / 2) : 0.5),
		ticks: low < high ? [low, value(0.5), high] : values.slice(0, 1),
	};
}
