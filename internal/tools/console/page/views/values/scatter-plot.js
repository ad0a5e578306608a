// A scatter plot of vectors, projected to two dimensions by principal component analysis (PCA).

import { svg } from '../../ui.js';

const width = 640;
const height = 320;
const margin = 24;
const maxLabels = 40; // with more points, labels are omitted

// scatterPlot renders points, [{name, vector}]. If pick is given, it is called with the name of a clicked point.
export function scatterPlot(points, pick) {
	const coordinates = project(points.map(({ vector }) => vector));
	const [x, y] = [0, 1].map((axis) => {
		const all = coordinates.map((point) => point[axis]);
		return { min: Math.min(...all), size: Math.max(...all) - Math.min(...all) };
	});
	const scale = Math.min((width - 2 * margin) / (x.size || 1), (height - 2 * margin) / (y.size || 1));
	const named = points.length <= maxLabels;
	return svg(
		'svg.scatter-plot',
		{ viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'Vectors in two dimensions' },
		points.map(({ name }, i) => {
			/** @type {[number, number]} */
			const at = [width / 2 + (coordinates[i][0] - x.min - x.size / 2) * scale, 0];
			at[1] = height / 2 - (coordinates[i][1] - y.min - y.size / 2) * scale;
			const [cx, cy] = at.map((n) => n.toFixed(1));
			const text = String(name).slice(0, 100);
			const choose = pick && {
				role: 'button',
				tabindex: 0,
				'aria-label': `Similar to ${text}`,
				onclick: () => pick(name),
				onkeydown: (event) => event.key === 'Enter' && pick(name),
			};
			return svg(
				'g.point',
				choose,
				svg('circle', { cx, cy, r: 5 }, svg('title', text)),
				named && pointLabel(text.slice(0, 24), at),
			);
		}),
	);
}

// pointLabel places a label on the side of its point that faces the center.
function pointLabel(text, [x, y]) {
	const left = x > width / 2;
	return svg('text', { x: x + (left ? -9 : 9), y: y + 4, 'text-anchor': left ? 'end' : 'start' }, text);
}

const dot = (a, b) => a.reduce((sum, x, i) => sum + x * b[i], 0);

// project returns the coordinates of vectors along their first two principal components, which it finds by power
// iteration with deflation.
function project(vectors) {
	const mean = vectors[0].map((_, j) => vectors.reduce((sum, v) => sum + v[j], 0) / vectors.length);
	let rest = vectors.map((v) => v.map((x, j) => x - mean[j]));
	const axes = [0, 1].map(() => {
		let direction = rest.reduce((longest, v) => (dot(v, v) > dot(longest, longest) ? v : longest));
		for (let round = 0; round < 30; round++) {
			const next = mean.map(() => 0);
			for (const v of rest) {
				const along = dot(v, direction);
				v.forEach((x, j) => (next[j] += along * x));
			}
			const length = Math.sqrt(dot(next, next)) || 1;
			direction = next.map((x) => x / length);
		}
		const along = rest.map((v) => dot(v, direction));
		rest = rest.map((v, i) => v.map((x, j) => x - along[i] * direction[j]));
		return along;
	});
	return vectors.map((_, i) => [axes[0][i], axes[1][i]]);
}
