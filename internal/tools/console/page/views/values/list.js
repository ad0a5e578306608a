// The editor for lists.

import { Truncated } from '../../api.js';
import { keyIsGone } from '../../checked-write.js';
import { column } from '../../ui.js';
import { maxEditableBytes, pagedTable, pageSize, rowButton, tool, valueColumn, writers } from './elements.js';
import { fullValue, readPreview } from './preview.js';
import { confirmDelete, promptValues } from './prompt.js';

/** @type {ValueEditor} */
export default {
	type: 'list',
	read: 'LRANGE',
	uses: ['LSET', 'LREM', 'LPUSHX', 'RPUSHX'],
	create: { command: 'RPUSH', fields: { value: ['First element'] }, args: ({ value }) => [value] },

	mount(el, ctx, key) {
		const { write, replace } = writers(ctx, key);

		// A push or a pop moves the elements, so the user may not overrule a conflict.
		const describe = () => {
			throw new Error('Another element has this index now, so nothing was changed.');
		};
		const change = (index, value, ...commands) => replace(['LINDEX', key, index], value, commands, { describe });

		async function edit([index, preview]) {
			const value = await fullValue(preview, maxEditableBytes);
			const save = (to) => change(index, value, ['LSET', key, index, to.value]);
			await promptValues(`Element ${index}`, { value: ['Value', value] }, save);
		}

		// LREM finds an element by its value. One that is long or occurs twice is given a unique value first.
		async function remove([index, value]) {
			if (!(await confirmDelete(`Delete element ${index}?`, value))) {
				return;
			}
			if (value instanceof Truncated || (await ctx.view.run('LPOS', key, value, 'RANK', 2)) !== null) {
				const mark = 'deleted:' + crypto.getRandomValues(new Uint32Array(4)).join('');
				await change(index, value, ['LSET', key, index, mark], ['LREM', key, 1, mark]);
			} else {
				await write(['LREM', key, 1, value], 'The element was already deleted.');
			}
		}

		const add = (command, text, title) =>
			tool(ctx, command, text, () =>
				promptValues(
					title,
					{ value: ['Value'] },
					({ value }) => write([command, key, value], keyIsGone),
					'Add',
				),
			);
		const list = pagedTable(ctx, {
			noun: 'element',
			columns: [column('Index', ([index]) => index), valueColumn('Value', 1)],
			buttons: (row) => [
				rowButton(ctx, 'LSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'LREM', 'Delete', row[0], () => remove(row)),
			],
			tools: [
				add('LPUSHX', 'Add at the head', 'New first element'),
				add('RPUSHX', 'Add at the tail', 'New last element'),
			],
		});
		const total = () => ctx.run('LLEN', key);
		el.append(list.el);
		list.show(async (from) => {
			const begin = from ?? 0;
			const command = ['LRANGE', key, begin, begin + pageSize - 1];
			const values = await readPreview(ctx, command, (i) => ['LINDEX', key, begin + i]);
			const rows = values.map((value, i) => [begin + i, value]);
			return [rows, rows.length < pageSize ? null : begin + pageSize];
		}, total);
	},
};
