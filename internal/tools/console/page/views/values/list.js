// Lists: elements by index, from the head.

import { h } from '../../ui.js';
import { ask, brief, changes, elements, offer, portion, shown, sure, whole } from './elements.js';

export default {
	type: 'list',
	read: 'LRANGE',
	uses: ['LSET', 'LREM', 'LPUSH', 'RPUSH'],
	create: { command: 'RPUSH', fields: { value: ['First element'] }, args: ({ value }) => [value] },

	async mount(el, ctx, key, reload) {
		const { change, replace } = changes(ctx, key, reload);

		async function edit([index, begin]) {
			const look = ['LINDEX', key, index];
			const value = await whole(ctx, begin, look);
			const answer = value !== undefined && (await ask(`Element ${index}`, { value: ['Value', value] }));
			if (answer) {
				replace(look, value, ['LSET', key, index, answer.value]);
			}
		}

		async function push(command, title) {
			const answer = await ask(title, { value: ['Value'] }, 'Add');
			if (answer) {
				change(command, key, answer.value);
			}
		}

		async function remove([, value]) {
			if (await sure('Delete the first element that equals this one?', value)) {
				change('LREM', key, 1, value);
			}
		}

		const add = (command, text, title) =>
			ctx.may(command) && h('button', { type: 'button', onclick: () => push(command, title) }, text);
		const list = elements(ctx, {
			noun: 'element',
			columns: [
				{ title: 'Index', cell: ([index]) => index, order: ([index]) => index },
				{ title: 'Value', cell: ([, value]) => shown(value), order: ([, value]) => String(value) },
			],
			buttons: (row) => [
				offer(ctx, 'LSET', 'Edit', row[0], () => edit(row)),
				offer(ctx, 'LREM', 'Delete', row[0], () => remove(row)),
			],
			tools: [
				add('LPUSH', 'Add at the head', 'New first element'),
				add('RPUSH', 'Add at the tail', 'New last element'),
			],
		});
		const total = () => ctx.run('LLEN', key);
		el.append(list.el);
		await list.show(async (from) => {
			const begin = from ?? 0;
			const values = await brief(ctx).run('LRANGE', key, begin, begin + portion - 1);
			const rows = values.map((value, i) => [begin + i, value]);
			return [rows, rows.length < portion ? null : begin + portion];
		}, total);
	},
};
