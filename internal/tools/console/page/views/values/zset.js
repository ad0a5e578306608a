// The editor for sorted sets. Scores can also be shown as the coordinates that GEOADD stored.

import { pairs } from '../../api.js';
import { field, h } from '../../ui.js';
import {
	promptValues,
	forPreview,
	writers,
	pagedTable,
	rowButton,
	pageSize,
	valueCell,
	confirmDelete,
} from './elements.js';

/** @type {ValueEditor} */
export default {
	type: 'zset',
	title: 'sorted set',
	read: 'ZRANGEBYSCORE',
	uses: ['ZADD', 'ZREM', 'GEOADD', 'GEOPOS'],
	create: {
		command: 'ZADD',
		fields: { member: ['First member'], score: ['Score', '0', { required: true }] },
		args: ({ member, score }) => [score, member],
	},

	async mount(el, ctx, key, reload) {
		const { write, replace } = writers(ctx, key, reload);
		const total = () => ctx.run('ZCARD', key);
		let isGeo = false; // scores are shown as coordinates

		/** @param {[member?: unknown, score?: number, position?: number[]]} row */
		async function edit([member, score, position]) {
			const isNew = member === undefined;
			const about = isNew ? { member: ['Member'] } : {};
			const [longitude, latitude] = position ?? ['', ''];
			const required = { required: true };
			const fields = isGeo
				? { longitude: ['Longitude', longitude, required], latitude: ['Latitude', latitude, required] }
				: { score: ['Score', isNew ? '0' : score, required] };
			const answer = await promptValues(isNew ? 'New member' : String(member), { ...about, ...fields });
			if (!answer) {
				return;
			}
			const changed = member ?? answer.member;
			const command = isGeo
				? ['GEOADD', key, answer.longitude, answer.latitude, changed]
				: ['ZADD', key, answer.score, changed];
			replace(['ZSCORE', key, changed], score ?? null, command);
		}

		const list = pagedTable(ctx, {
			noun: 'member',
			columns: [
				{ title: 'Member', cell: ([member]) => valueCell(member), sortBy: ([member]) => String(member) },
				{
					title: 'Score',
					number: true,
					cell: ([, score, position]) =>
						position
							? `${position[0].toFixed(6)}, ${position[1].toFixed(6)}`
							: String(score).replace('Infinity', 'inf'),
					sortBy: ([, score]) => Number(score),
				},
			],
			buttons: (row) => [
				rowButton(ctx, 'ZADD', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'ZREM', 'Delete', row[0], async () => {
					if (await confirmDelete('Delete this member?', row[0])) {
						write('ZREM', key, row[0]);
					}
				}),
			],
			tools: ctx.may('ZADD') && h('button.primary', { type: 'button', onclick: () => edit([]) }, 'Add member'),
		});

		const locate = async (rows) => {
			const found = await ctx.run('GEOPOS', key, ...rows.map(([member]) => member));
			rows.forEach((row, i) => row.push(found[i]?.map(Number)));
		};
		const read = (command, low, high) => async (from) => {
			const begin = from ?? 0;
			const reply = await forPreview(ctx).run(command, key, low, high, 'WITHSCORES', 'LIMIT', begin, pageSize);
			const rows = pairs(reply);
			if (isGeo && rows.length > 0) {
				await locate(rows);
			}
			return [rows, rows.length < pageSize ? null : begin + pageSize];
		};

		const order = h('select', { name: 'order' }, h('option', 'Highest first'), h('option', 'Lowest first'));
		const low = h('input', { placeholder: '-inf', size: 8 });
		const high = h('input', { placeholder: '+inf', size: 8 });
		const formatSelect = h('select', { name: 'as' }, h('option', 'Scores'), h('option', 'Coordinates'));
		const show = () => {
			const [from, to] = [low.value.trim() || '-inf', high.value.trim() || '+inf'];
			isGeo = formatSelect.value === 'Coordinates';
			const all = from === '-inf' && to === '+inf' ? total : undefined;
			return order.value === 'Lowest first'
				? list.show(read('ZRANGEBYSCORE', from, to), all)
				: list.show(read('ZREVRANGEBYSCORE', to, from), all);
		};
		const submit = (event) => {
			event.preventDefault();
			ctx.try(show);
		};
		el.append(
			h(
				'form.filter',
				{ onsubmit: submit, onchange: () => ctx.try(show) },
				field('Order', {}, order),
				field('Score from', {}, low),
				field('to', {}, high),
				ctx.may('GEOPOS') && field('Show', {}, formatSelect),
				h('button', { hidden: true }),
			),
			list.el,
		);
		await show();
	},
};
