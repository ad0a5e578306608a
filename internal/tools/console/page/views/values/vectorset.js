// Vector sets: elements, those that are like one of them, and a picture of some.

import { ReplyError, pairs } from '../../api.js';
import { h } from '../../ui.js';
import { ask, changes, elements, offer, portion, shown, sure } from './elements.js';
import { plane } from './plane.js';

const pictureMax = 250; // elements in the picture
const pictureNumbers = 2e5; // that are read for it

export default {
	type: 'vectorset',
	title: 'vector set',
	read: 'VINFO',
	uses: ['VADD', 'VREM', 'VSETATTR', 'VRANGE', 'VSIM', 'VEMB', 'VRANDMEMBER'],
	create: {
		command: 'VADD',
		fields: { element: ['First element'], vector: ['Vector: numbers with spaces between', '', { required: true }] },
		args: ({ element, vector }) => vectorArgs(element, vector),
	},

	async mount(el, ctx, key, reload) {
		const { change, replace } = changes(ctx, key, reload);
		const info = Object.fromEntries(pairs(await ctx.run('VINFO', key)));
		const status = h('p.muted');

		async function edit([element, , attributes]) {
			const answer = await ask(`Attributes of ${element}`, { json: ['JSON; empty: none', attributes ?? ''] });
			if (answer) {
				replace(['VGETATTR', key, element], attributes, ['VSETATTR', key, element, answer.json]);
			}
		}

		async function create() {
			const vector = [`Vector: ${info['vector-dim']} numbers with spaces between`, '', { required: true }];
			const answer = await ask('New element', { element: ['Element'], vector }, 'Add');
			if (answer) {
				const command = ['VADD', key, ...vectorArgs(answer.element, answer.vector)];
				replace(['VEMB', key, answer.element], null, command);
			}
		}

		const list = elements(ctx, {
			noun: 'element',
			columns: [
				{ title: 'Element', cell: ([element]) => shown(element), order: ([element]) => String(element) },
				{
					title: 'Similarity',
					number: true,
					cell: ([, score]) => (score === null ? '' : score.toFixed(4)),
					order: ([, score]) => score,
				},
				{ title: 'Attributes', cell: ([, , attributes]) => shown(attributes) },
			],
			buttons: (row) => [
				offer(ctx, 'VSIM', 'Similar', row[0], () => ctx.try(() => similar(row[0]))),
				offer(ctx, 'VSETATTR', 'Edit', row[0], () => edit(row)),
				offer(ctx, 'VREM', 'Delete', row[0], async () => {
					if (await sure('Delete this element?', row[0])) {
						change('VREM', key, row[0]);
					}
				}),
			],
			live: ctx.may('VRANGE'), // else they are others each time
			tools: ctx.may('VADD') && h('button.primary', { type: 'button', onclick: create }, 'Add element'),
		});

		const withAttributes = async (rows) => {
			const found = await ctx.runAll(rows.map(([element]) => ['VGETATTR', key, element]));
			return rows.map((row, i) => [...row, found[i] instanceof ReplyError ? null : found[i]]);
		};

		async function similar(element) {
			status.textContent = `Those most like ${element}:`;
			const found = pairs(await ctx.run('VSIM', key, 'ELE', element, 'WITHSCORES', 'COUNT', portion));
			const rows = await withAttributes(found.map(([other, score]) => [other, Number(score)]));
			await list.show(async () => [rows, null]);
		}

		async function draw({ target }) {
			if (!target.open) {
				return;
			}
			const most = Math.min(pictureMax, Math.max(2, Math.floor(pictureNumbers / info['vector-dim'])));
			const names = await ctx.run('VRANDMEMBER', key, most);
			const vectors = await ctx.runAll(names.map((name) => ['VEMB', key, name]));
			const points = names
				.map((name, i) => ({ name, vector: vectors[i] }))
				.filter(({ vector }) => Array.isArray(vector)) // else it was deleted just now
				.map(({ name, vector }) => ({ name, vector: vector.map(Number) }));
			const pick = ctx.may('VSIM') && ((name) => ctx.try(() => similar(name)));
			target.querySelector('svg')?.remove();
			target.append(points.length > 0 ? plane(points, pick) : '');
		}

		const picture =
			ctx.may('VEMB') &&
			ctx.may('VRANDMEMBER') &&
			h('details.picture', { ontoggle: (event) => ctx.try(() => draw(event)) }, h('summary', 'Picture'));

		el.append(h('p.muted', `${info['vector-dim']} dimensions, kept as ${info['quant-type']}`));
		el.append(...[picture, status, list.el].filter(Boolean));
		await list.show(
			async (after) => {
				const inOrder = ctx.may('VRANGE'); // Redis 8.4 and later
				const found = inOrder
					? await ctx.run('VRANGE', key, after ?? '-', '+', portion)
					: await ctx.run('VRANDMEMBER', key, portion);
				const rows = await withAttributes(found.map((element) => [element, null]));
				return [rows, inOrder && found.length === portion ? '(' + found.at(-1) : null];
			},
			() => info.size,
		);
	},
};

function vectorArgs(element, vector) {
	const numbers = vector.trim().split(/[\s,]+/);
	return ['VALUES', numbers.length, ...numbers, element];
}
