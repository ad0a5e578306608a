// The editor for lists.

import { h } from '../../ui.js';
import {
	promptValues,
	forPreview,
	writers,
	pagedTable,
	rowButton,
	pageSize,
	valueCell,
	confirmDelete,
	fullValue,
} from './elements.js';

/** @type {ValueEditor} */
export default {
	type: 'list',
	read: 'LRANGE',
	uses: ['LSET', 'LREM', 'LPUSH', 'RPUSH'],
	create: { command: 'RPUSH', fields: { value: ['First element'] }, args: ({ value }) => [value] },

	async mount(el, ctx, key, reload) {
		const { write, replace } = writers(ctx, key, reload);

		async function edit([index, preview]) {
			const readCommand = ['LINDEX', key, index];
			const value = await fullValue(ctx, preview, readCommand);
			const answer = value !== undefined && (await promptValues(`Element ${index}`, { value: ['Value', value] }));
			if (answer) {
				replace(readCommand, value, ['LSET', key, index, answer.value]);
			}
		}

		async function push(command, title) {
			const answer = await promptValues(title, { value: ['Value'] }, 'Add');
			if (answer) {
				write(command, key, answer.value);
			}
		}

		async function remove([, value]) {
			if (await confirmDelete('Delete the first occurrence of this value?', value)) {
				write('LREM', key, 1, value);
			}
		}

		const add = (command, text, title) =>
			ctx.may(command) && h('button', { type: 'button', onclick: () => push(command, title) }, text);
		const list = pagedTable(ctx, {
			noun: 'element',
			columns: [
				{ title: 'Index', cell: ([index]) => index, sortBy: ([index]) => index },
				{ title: 'Value', cell: ([, value]) => valueCell(value), sortBy: ([, value]) => String(value) },
			],
			buttons: (row) => [
				rowButton(ctx, 'LSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'LREM', 'Delete', row[0], () => remove(row)),
			],
			tools: [
				add('LPUSH', 'Add at the head', 'New first element'),
				add('RPUSH', 'Add at the tail', 'New last element'),
			],
		});
		const total = () => ctx.run('LLEN', key);
		el.append(list.el);
		await list.show(async (from) => {
			const preview = from ?? 0;
			const values = await forPreview(ctx).run('LRANGE', key, preview, preview + pageSize - 1);
			const rows = values.map((value, i) => [preview + i, value]);
			return [rows, rows.length < pageSize ? null : preview + pageSize];
		}, total);
	},
};
