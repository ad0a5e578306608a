// The editor for sparse arrays.

import { pairs } from '../../api.js';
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

	async mount(el, ctx, key, reload) {
		const { write, replace } = writers(ctx, key, reload);

		/** @param {[index?: number | bigint, preview?: unknown]} row */
		async function edit([index, preview]) {
			const value = await fullValue(ctx, preview, ['ARGET', key, index]);
			if (value === undefined && preview !== undefined) {
				return;
			}
			const about =
				index === undefined ? { index: ['Index (empty to append after the last insertion)', '', {}] } : {};
			const title = index === undefined ? 'New value' : `Value at ${index}`;
			const answer = await promptValues(title, { ...about, value: ['Value', value] });
			if (!answer) {
				return;
			}
			const at = index ?? answer.index;
			if (at === '') {
				write('ARINSERT', key, answer.value);
			} else {
				replace(['ARGET', key, at], value ?? null, ['ARSET', key, at, answer.value]);
			}
		}

		const list = pagedTable(ctx, {
			noun: 'value',
			columns: [
				{ title: 'Index', cell: ([index]) => String(index), sortBy: ([index]) => index },
				{ title: 'Value', cell: ([, value]) => valueCell(value), sortBy: ([, value]) => String(value) },
			],
			buttons: (row) => [
				rowButton(ctx, 'ARSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'ARDEL', 'Delete', row[0], async () => {
					if (await confirmDelete(`Delete the value at ${row[0]}?`, row[1])) {
						replace(['ARGET', key, row[0]], row[1], ['ARDEL', key, row[0]]);
					}
				}),
			],
			tools: ctx.may('ARSET') && h('button.primary', { type: 'button', onclick: () => edit([]) }, 'Add value'),
		});
		const total = () => ctx.run('ARCOUNT', key);
		el.append(list.el);
		await list.show(async (from) => {
			const found = await forPreview(ctx).run('ARSCAN', key, from ?? 0, highest, 'LIMIT', pageSize);
			const rows = pairs(found);
			return [rows, rows.length < pageSize ? null : BigInt(rows.at(-1)[0]) + 1n];
		}, total);
	},
};
