// The editor for vector sets: elements, similarity search, and a 2D projection of a sample.

import { attempt } from '../../action.js';
import { Bytes, dataOf, displayName, objectOf, pairs } from '../../api.js';
import { h, numberColumn } from '../../ui.js';
import { pagedTable, pageSize, rowButton, tool, valueColumn, writers } from './elements.js';
import { promptValues } from './prompt.js';
import { scatterPlot } from './scatter-plot.js';
import { valueCell } from './viewer.js';

const maxPlotPoints = 250;
const maxPlotComponents = 2e5; // limit on the vector components fetched for the plot

/** @type {ValueEditor} */
export default {
	type: 'vectorset',
	title: 'vector set',
	read: 'VINFO',
	uses: ['VADD', 'VREM', 'VSETATTR', 'VRANGE', 'VSIM', 'VEMB', 'VRANDMEMBER'],
	create: {
		command: 'VADD',
		fields: {
			element: ['First element'],
			vector: ['Vector (numbers separated by spaces)', '', { required: true }],
		},
		args: ({ element, vector }) => vectorArgs(element, vector),
	},

	async mount(el, ctx, key) {
		const { add, remove, replace } = writers(ctx, key);
		const info = objectOf(await ctx.run('VINFO', key));
		const status = h('p.muted');

		const gone = { refusal: 'The element no longer exists.', describe: ([now]) => now ?? '' };

		function edit([element, , attributes]) {
			const save = ({ json }) =>
				replace(['VGETATTR', key, element], attributes, [['VSETATTR', key, element, json]], gone);
			const json = ['JSON (empty for none)', attributes ?? ''];
			return promptValues(`Attributes of ${displayName(element)}`, { json }, save);
		}

		function create() {
			const vector = [`Vector (${info['vector-dim']} numbers separated by spaces)`, '', { required: true }];
			const save = ({ element, vector }) =>
				add('element', ['VEMB', key, element], ['VADD', key, ...vectorArgs(element, vector)]);
			return promptValues('New element', { element: ['Element'], vector }, save, 'Add');
		}

		const list = pagedTable(ctx, {
			noun: 'element',
			columns: [
				valueColumn('Element', 0),
				numberColumn(
					'Similarity',
					([, score]) => score,
					(score) => score.toFixed(4),
				),
				{ title: 'Attributes', cell: ([, , attributes]) => valueCell(attributes) },
			],
			buttons: (row) => [
				rowButton(ctx, 'VSIM', 'Similar', row[0], () => similar(row[0])),
				rowButton(ctx, 'VSETATTR', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'VREM', 'Delete', row[0], () =>
					remove('element', 'VREM', row[0]).then((isDeleted) => isDeleted && showAll()),
				),
			],
			live: ctx.may('VRANGE'), // without VRANGE, each refresh would show other random elements
			tools: tool(ctx, 'VADD', 'Add element', create),
		});

		const withAttributes = async (rows) => {
			const found = await ctx.runOptional(rows.map(([element]) => ['VGETATTR', key, element]));
			return rows.map((row, i) => [...row, found[i] ?? null]);
		};

		function showAll() {
			const read = async (after) => {
				const inOrder = ctx.may('VRANGE'); // Redis 8.4 and later
				const found = inOrder
					? await ctx.run('VRANGE', key, after ?? '-', '+', pageSize)
					: await ctx.run('VRANDMEMBER', key, pageSize);
				const rows = await withAttributes(found.map((element) => [element, null]));
				const next = () => new Bytes(Uint8Array.from([...dataOf('('), ...dataOf(found.at(-1))]));
				return [rows, inOrder && found.length === pageSize ? next() : null];
			};
			status.textContent = '';
			list.show(read, async () => objectOf(await ctx.run('VINFO', key)).size);
		}

		function similar(element) {
			status.textContent = `Most similar to ${element}:`;
			list.show(async () => {
				const found = pairs(await ctx.run('VSIM', key, 'ELE', element, 'WITHSCORES', 'COUNT', pageSize));
				return [await withAttributes(found.map(([other, score]) => [other, Number(score)])), null];
			});
		}

		async function draw({ target }) {
			if (!target.open) {
				return;
			}
			const sampleSize = Math.min(maxPlotPoints, Math.max(2, Math.floor(maxPlotComponents / info['vector-dim'])));
			const names = await ctx.run('VRANDMEMBER', key, sampleSize);
			const vectors = await ctx.runAll(names.map((name) => ['VEMB', key, name]));
			const points = names
				.map((name, i) => ({ name, vector: vectors[i] }))
				.filter(({ vector }) => Array.isArray(vector)) // skip elements that were just deleted
				.map(({ name, vector }) => ({ name, vector: vector.map(Number) }));
			const pick = ctx.may('VSIM') && similar;
			target.querySelector('svg')?.remove();
			target.append(points.length > 0 ? scatterPlot(points, pick) : '');
		}

		const plot =
			ctx.may('VEMB') &&
			ctx.may('VRANDMEMBER') &&
			h('details.projection', { ontoggle: (event) => attempt(() => draw(event)) }, h('summary', '2D projection'));

		el.append(h('p.muted', `${info['vector-dim']} dimensions, stored as ${info['quant-type']}`));
		el.append(...[plot, status, list.el].filter(Boolean));
		showAll();
	},
};

function vectorArgs(element, vector) {
	const numbers = vector.trim().split(/[\s,]+/);
	return ['VALUES', numbers.length, ...numbers, element];
}
