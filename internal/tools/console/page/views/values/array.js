// The editor for sparse arrays.

import { pairs } from '../../api.js';
import { column } from '../../ui.js';
import { maxEditableBytes, pagedTable, pageSize, rowButton, tool, valueColumn, writers } from './elements.js';
import { fullValue, readPreview } from './preview.js';
import { confirmDelete, promptValues } from './prompt.js';

const highest = '18446744073709551614';

/** @type {ValueEditor} */
export default {
	type: 'array',
	read: 'ARSCAN',
	uses: ['ARSET', 'ARDEL', 'ARINSERT'],
	create: {
		command: 'ARSET',
		fields: { index: ['Index', '0', { type: 'number', min: 0, required: true }], value: ['Value'] },
		args: ({ index, value }) => [index, value],
	},

	mount(el, ctx, key) {
		const { add, extend, replace } = writers(ctx, key);

		async function edit([index, preview]) {
			const value = await fullValue(preview, maxEditableBytes);
			const save = (to) => replace(['ARGET', key, index], value, [['ARSET', key, index, to.value]]);
			await promptValues(`Value at ${index}`, { value: ['Value', value] }, save);
		}

		function create() {
			const fields = { index: ['Index (empty to append after the last insertion)', '', {}], value: ['Value'] };
			return promptValues('New value', fields, ({ index, value }) =>
				index === ''
					? extend(['ARINSERT', key, value])
					: add('index', ['ARGET', key, index], ['ARSET', key, index, value]),
			);
		}

		async function remove([index, value]) {
			if (await confirmDelete(`Delete the value at ${index}?`, value)) {
				await replace(['ARGET', key, index], value, [['ARDEL', key, index]]);
			}
		}

		const list = pagedTable(ctx, {
			noun: 'value',
			columns: [column('Index', ([index]) => index), valueColumn('Value', 1)],
			buttons: (row) => [
				rowButton(ctx, 'ARSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'ARDEL', 'Delete', row[0], () => remove(row)),
			],
			tools: tool(ctx, 'ARSET', 'Add value', create),
		});
		const total = () => ctx.run('ARCOUNT', key);
		el.append(list.el);
		list.show(async (from) => {
			const command = ['ARSCAN', key, from ?? 0, highest, 'LIMIT', pageSize];
			const rows = pairs(await readPreview(ctx, command, (i, all) => ['ARGET', key, all[i - 1]]));
			return [rows, rows.length < pageSize ? null : BigInt(rows.at(-1)[0]) + 1n];
		}, total);
	},
};
