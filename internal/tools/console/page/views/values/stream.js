// The editor for streams: entries and consumer groups.

import { attempt } from '../../action.js';
import { keyIsGone } from '../../checked-write.js';
import { formatSecond, parseTime } from '../../time.js';
import { field, h, select } from '../../ui.js';
import { pagedTable, pageSize, rowButton, tool, writers } from './elements.js';
import { showGroups } from './groups.js';
import { readPreview } from './preview.js';
import { promptValues } from './prompt.js';
import { entryCell } from './viewer.js';

const newEntry = { fields: ['Field', []] };

// entryTime returns the time in an entry's ID, or '' if the ID is not a plausible timestamp.
function entryTime(id) {
	const time = Number(id.split('-')[0]);
	return time > 1e12 && time < 1e14 ? formatSecond(time) : '';
}

/** @type {ValueEditor} */
export default {
	type: 'stream',
	read: 'XRANGE',
	uses: [
		...['XADD', 'XDEL', 'XINFO GROUPS', 'XINFO CONSUMERS', 'XPENDING', 'XACK', 'XCLAIM'],
		...['XGROUP CREATE', 'XGROUP DESTROY', 'XGROUP DELCONSUMER'],
	],
	create: { command: 'XADD', fields: newEntry, args: ({ fields }) => ['*', ...fields] },

	mount(el, ctx, key) {
		const { write, remove } = writers(ctx, key);
		const save = ({ fields }) => write(['XADD', key, 'NOMKSTREAM', '*', ...fields], keyIsGone);

		const list = pagedTable(ctx, {
			noun: 'entry',
			columns: [
				{ title: 'ID', cell: ([id]) => [h('code', id), h('div.muted', entryTime(id))] },
				{ title: 'Fields', cell: ([, fields]) => entryCell(fields) },
			],
			buttons: ([id]) => rowButton(ctx, 'XDEL', 'Delete', id, () => remove('entry', 'XDEL', id)),
			tools: tool(ctx, 'XADD', 'Add entry', () => promptValues('New entry', newEntry, save, 'Add')),
		});

		const order = select({ name: 'order' }, ['Newest first', 'Oldest first']);
		const from = h('input', { type: 'text', name: 'from', placeholder: 'YYYY-MM-DD hh:mm:ss' });
		const total = () => ctx.run('XLEN', key);
		const show = () => {
			const begin = parseTime(from.value.trim());
			const [command, first, last] =
				order.value === 'Oldest first' ? ['XRANGE', begin ?? '-', '+'] : ['XREVRANGE', begin ?? '+', '-'];
			list.show(
				async (after) => {
					const rows = await readPreview(ctx, [command, key, after ?? first, last, 'COUNT', pageSize]);
					return [rows, rows.length < pageSize ? null : '(' + rows.at(-1)[0]];
				},
				begin === undefined ? total : undefined,
			);
		};
		if (ctx.may('XINFO GROUPS')) {
			showGroups(el.appendChild(h('section')), ctx, key);
		}
		el.append(
			h('div.filter', { onchange: () => attempt(show) }, field('Order', {}, order), field('From', {}, from)),
			list.el,
		);
		show();
	},
};
