// Sorted sets: members by score, or as places on earth if they were added by GEOADD.

import { pairs } from '../../api.js';
import { field, h } from '../../ui.js';
import { ask, brief, changes, elements, offer, portion, shown, sure } from './elements.js';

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
		const { change, replace } = changes(ctx, key, reload);
		const total = () => ctx.run('ZCARD', key);
		let places = false; // the members are shown as such

		async function edit([member, score, place]) {
			const isNew = member === undefined;
			const about = isNew ? { member: ['Member'] } : {};
			const [longitude, latitude] = place ?? ['', ''];
			const required = { required: true };
			const fields = places
				? { longitude: ['Longitude', longitude, required], latitude: ['Latitude', latitude, required] }
				: { score: ['Score', isNew ? '0' : score, required] };
			const answer = await ask(isNew ? 'New member' : String(member), { ...about, ...fields });
			if (!answer) {
				return;
			}
			const changed = member ?? answer.member;
			const command = places
				? ['GEOADD', key, answer.longitude, answer.latitude, changed]
				: ['ZADD', key, answer.score, changed];
			replace(['ZSCORE', key, changed], score ?? null, command);
		}

		const list = elements(ctx, {
			noun: 'member',
			columns: [
				{ title: 'Member', cell: ([member]) => shown(member), order: ([member]) => String(member) },
				{
					title: 'Score',
					number: true,
					cell: ([, score, place]) =>
						place
							? `${place[0].toFixed(6)}, ${place[1].toFixed(6)}`
							: String(score).replace('Infinity', 'inf'),
					order: ([, score]) => Number(score),
				},
			],
			buttons: (row) => [
				offer(ctx, 'ZADD', 'Edit', row[0], () => edit(row)),
				offer(ctx, 'ZREM', 'Delete', row[0], async () => {
					if (await sure('Delete this member?', row[0])) {
						change('ZREM', key, row[0]);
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
			const reply = await brief(ctx).run(command, key, low, high, 'WITHSCORES', 'LIMIT', begin, portion);
			const rows = pairs(reply);
			if (places && rows.length > 0) {
				await locate(rows);
			}
			return [rows, rows.length < portion ? null : begin + portion];
		};

		const order = h('select', { name: 'order' }, h('option', 'Highest first'), h('option', 'Lowest first'));
		const low = h('input', { placeholder: '-inf', size: 8 });
		const high = h('input', { placeholder: '+inf', size: 8 });
		const as = h('select', { name: 'as' }, h('option', 'Scores'), h('option', 'Places'));
		const show = () => {
			const [from, to] = [low.value.trim() || '-inf', high.value.trim() || '+inf'];
			places = as.value === 'Places';
			const all = from === '-inf' && to === '+inf' ? total : undefined;
			return order.value === 'Lowest first'
				? list.show(read('ZRANGEBYSCORE', from, to), all)
				: list.show(read('ZREVRANGEBYSCORE', to, from), all);
		};
		const submit = (event) => (event.preventDefault(), ctx.try(show));
		el.append(
			h(
				'form.filter',
				{ onsubmit: submit, onchange: () => ctx.try(show) },
				field('Order', {}, order),
				field('Score from', {}, low),
				field('to', {}, high),
				ctx.may('GEOPOS') && field('Show', {}, as),
				h('button', { hidden: true }),
			),
			list.el,
		);
		await show();
	},
};
