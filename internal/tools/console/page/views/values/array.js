// Arrays: values by index, of which most may be missing.

import { pairs } from '../../api.js';
import { h } from '../../ui.js';
import { ask, brief, changes, elements, offer, portion, shown, sure, whole } from './elements.js';

const highest = '18446744073709551614';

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
		const { change, replace } = changes(ctx, key, reload);

		async function edit([index, begin]) {
			const value = await whole(ctx, begin, ['ARGET', key, index]);
			if (value === undefined && begin !== undefined) {
				return;
			}
			const about = index === undefined ? { index: ['Index; empty: behind the last insertion', '', {}] } : {};
			const title = index === undefined ? 'New value' : `Value at ${index}`;
			const answer = await ask(title, { ...about, value: ['Value', value] });
			if (!answer) {
				return;
			}
			const at = index ?? answer.index;
			if (at === '') {
				change('ARINSERT', key, answer.value);
			} else {
				replace(['ARGET', key, at], value ?? null, ['ARSET', key, at, answer.value]);
			}
		}

		const list = elements(ctx, {
			noun: 'value',
			columns: [
				{ title: 'Index', cell: ([index]) => String(index), order: ([index]) => index },
				{ title: 'Value', cell: ([, value]) => shown(value), order: ([, value]) => String(value) },
			],
			buttons: (row) => [
				offer(ctx, 'ARSET', 'Edit', row[0], () => edit(row)),
				offer(ctx, 'ARDEL', 'Delete', row[0], async () => {
					if (await sure(`Delete the value at ${row[0]}?`, row[1])) {
						replace(['ARGET', key, row[0]], row[1], ['ARDEL', key, row[0]]);
					}
				}),
			],
			tools: ctx.may('ARSET') && h('button.primary', { type: 'button', onclick: () => edit([]) }, 'Add value'),
		});
		const total = () => ctx.run('ARCOUNT', key);
		el.append(list.el);
		await list.show(async (from) => {
			const found = await brief(ctx).run('ARSCAN', key, from ?? 0, highest, 'LIMIT', portion);
			const rows = pairs(found);
			return [rows, rows.length < portion ? null : BigInt(rows.at(-1)[0]) + 1n];
		}, total);
	},
};
