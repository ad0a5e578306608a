// A picture of vectors: each is a point, and those that are alike are near each other.

import { svg } from '../../ui.js';

const width = 640;
const height = 320;
const edge = 24;
const namesMax = 40; // points that have their names beside them

// plane is a picture of points {name, vector}. The axes are the two directions in which the vectors differ most. pick is
// called with the name of a point that was chosen; without it none can be.
export function plane(points, pick) {
	const places = flatten(points.map(({ vector }) => vector));
	const [x, y] = [0, 1].map((axis) => {
		const all = places.map((place) => place[axis]);
		return { least: Math.min(...all), size: Math.max(...all) - Math.min(...all) };
	});
	const scale = Math.min((width - 2 * edge) / (x.size || 1), (height - 2 * edge) / (y.size || 1));
	const named = points.length <= namesMax;
	return svg(
		'svg.plane',
		{ viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'Vectors in two dimensions' },
		points.map(({ name }, i) => {
			const at = [width / 2 + (places[i][0] - x.least - x.size / 2) * scale, 0];
			at[1] = height / 2 - (places[i][1] - y.least - y.size / 2) * scale;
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
				named && beside(text.slice(0, 24), at),
			);
		}),
	);
}

// beside is a name on the side of a point where there is more room.
function beside(text, [x, y]) {
	const left = x > width / 2;
	return svg('text', { x: x + (left ? -9 : 9), y: y + 4, 'text-anchor': left ? 'end' : 'start' }, text);
}

const dot = (a, b) => a.reduce((sum, x, i) => sum + x * b[i], 0);

// flatten brings vectors to two dimensions by their principal components. Each is found by the power method: a direction
// is multiplied with the covariance until it turns no more.
function flatten(vectors) {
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
