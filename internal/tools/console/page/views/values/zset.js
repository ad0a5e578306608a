// The editor for sorted sets. Scores can also be shown as the coordinates that GEOADD stored.

import { displayName, pairs } from '../../api.js';
import { column, field, form, h, select } from '../../ui.js';
import { pagedTable, pageSize, rowButton, tool, valueColumn, writers } from './elements.js';
import { fullValue, readPreview } from './preview.js';
import { promptValues } from './prompt.js';

const required = { required: true, inputmode: 'text' }; // a number, which may be -inf

const scoreCell = (score, [, , position]) =>
	position ? position.map((degrees) => degrees.toFixed(6)).join(', ') : String(score).replace('Infinity', 'inf');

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

	mount(el, ctx, key) {
		const { add, remove, replace } = writers(ctx, key);
		const total = () => ctx.run('ZCARD', key);
		let isGeo = false; // scores are shown as coordinates

		/** @param {[preview?: unknown, score?: number, position?: unknown[]]} row */
		async function edit([preview, score = 0, [longitude, latitude] = ['', '']]) {
			const fields = isGeo
				? { longitude: ['Longitude', longitude, required], latitude: ['Latitude', latitude, required] }
				: { score: ['Score', score, required] };
			const command = (to, member) =>
				isGeo ? ['GEOADD', key, to.longitude, to.latitude, member] : ['ZADD', key, to.score, member];
			if (preview === undefined) {
				const save = (to) => add('member', ['ZSCORE', key, to.member], command(to, to.member));
				return promptValues('New member', { member: ['Member'], ...fields }, save);
			}
			const member = await fullValue(preview);
			const save = (to) => replace(['ZSCORE', key, member], score, [command(to, member)]);
			return promptValues(displayName(member).slice(0, 100), fields, save);
		}

		const list = pagedTable(ctx, {
			noun: 'member',
			columns: [
				valueColumn('Member', 0),
				{ ...column('Score', ([, score]) => Number(score), scoreCell), number: true },
			],
			buttons: (row) => [
				rowButton(ctx, 'ZADD', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'ZREM', 'Delete', row[0], () => remove('member', 'ZREM', row[0])),
			],
			tools: tool(ctx, 'ZADD', 'Add member', () => edit([])),
		});

		const locate = async (rows) => {
			const members = await Promise.all(rows.map(([member]) => fullValue(member)));
			const found = await ctx.run('GEOPOS', key, ...members);
			rows.forEach((row, i) => row.push(found[i]?.map(Number)));
		};
		const read = (command, low, high) => async (from) => {
			const begin = from ?? 0;
			const range = (offset, n) => [command, key, low, high, 'WITHSCORES', 'LIMIT', offset, n];
			const rows = pairs(await readPreview(ctx, range(begin, pageSize), (i) => range(begin + i / 2, 1)));
			if (isGeo && rows.length > 0) {
				await locate(rows);
			}
			return [rows, rows.length < pageSize ? null : begin + pageSize];
		};

		const order = select({ name: 'order' }, ['Highest first', 'Lowest first']);
		const low = h('input', { placeholder: '-inf', size: 8 });
		const high = h('input', { placeholder: '+inf', size: 8 });
		const formatSelect = select({ name: 'as' }, ['Scores', 'Coordinates']);
		const show = () => {
			const [from, to] = [low.value.trim() || '-inf', high.value.trim() || '+inf'];
			isGeo = formatSelect.value === 'Coordinates';
			const all = from === '-inf' && to === '+inf' ? total : undefined;
			const isUp = order.value === 'Lowest first';
			list.show(isUp ? read('ZRANGEBYSCORE', from, to) : read('ZREVRANGEBYSCORE', to, from), all);
		};
		const controls = [field('Order', {}, order), field('Score from', {}, low), field('to', {}, high)];
		const format = ctx.may('GEOPOS') && field('Show', {}, formatSelect);
		el.append(
			form('form.filter', show, { onchange: show }, controls, format, h('button', { hidden: true })),
			list.el,
		);
		show();
	},
};
