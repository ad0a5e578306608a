// The editor for sets.

import { pagedTable, rowButton, scanFilter, tool, valueColumn, writers } from './elements.js';
import { readPreview } from './preview.js';
import { promptValues } from './prompt.js';

/** @type {ValueEditor} */
export default {
	type: 'set',
	read: 'SSCAN',
	uses: ['SADD', 'SREM'],
	create: { command: 'SADD', fields: { member: ['First member'] }, args: ({ member }) => [member] },

	mount(el, ctx, key) {
		const { extend, remove } = writers(ctx, key);

		const save = ({ member }) => extend(['SADD', key, member], 'This member already exists.');

		const list = pagedTable(ctx, {
			noun: 'member',
			columns: [valueColumn('Member', 0)],
			buttons: ([member]) => rowButton(ctx, 'SREM', 'Delete', member, () => remove('member', 'SREM', member)),
			tools: tool(ctx, 'SADD', 'Add member', () =>
				promptValues('New member', { member: ['Member'] }, save, 'Add'),
			),
		});
		const scan = async (cursor, options) => {
			const [next, found] = await readPreview(ctx, ['SSCAN', key, cursor, ...options]);
			return [next, found.map((member) => [member])];
		};
		const total = () => ctx.run('SCARD', key);
		el.append(scanFilter('Find members', list, scan, total), list.el);
	},
};
