// The editor for streams: entries and consumer groups.

import { pairs } from '../../api.js';
import { formatSecond, parseTime } from '../../time.js';
import { field, h } from '../../ui.js';
import {
	promptValues,
	forPreview,
	writers,
	pagedTable,
	rowButton,
	pageSize,
	valueCell,
	confirmDelete,
} from './elements.js';
import { showGroups } from './groups.js';

// parseFields parses input with one name=value pair per line.
function parseFields(text) {
	const lines = text.split('\n').filter((line) => line.trim());
	return lines.flatMap((line) => {
		const [name, ...rest] = line.split('=');
		return [name.trim(), rest.join('=').trim()];
	});
}

// entryTime returns the time in an entry's ID, or '' if the ID is not a plausible timestamp.
function entryTime(id) {
	const time = Number(id.split('-')[0]);
	return time > 1e12 && time < 1e14 ? formatSecond(time) : '';
}

const entryFields = (fields) =>
	h(
		'dl.entry',
		pairs(fields ?? []).map(([name, value]) => h('div', h('dt', valueCell(name)), h('dd', valueCell(value)))),
	);

/** @type {ValueEditor} */
export default {
	type: 'stream',
	read: 'XRANGE',
	uses: [
		...['XADD', 'XDEL', 'XINFO GROUPS', 'XINFO CONSUMERS', 'XPENDING', 'XACK', 'XCLAIM'],
		...['XGROUP CREATE', 'XGROUP DESTROY', 'XGROUP DELCONSUMER'],
	],
	create: {
		command: 'XADD',
		fields: { fields: ['First entry (one name=value per line)'] },
		args: ({ fields }) => ['*', ...parseFields(fields)],
	},

	async mount(el, ctx, key, reload) {
		const { write } = writers(ctx, key, reload);

		async function add() {
			const answer = await promptValues('New entry', { fields: ['Fields (one name=value per line)'] }, 'Add');
			if (answer) {
				write('XADD', key, '*', ...parseFields(answer.fields));
			}
		}

		const list = pagedTable(ctx, {
			noun: 'entry',
			columns: [
				{ title: 'ID', cell: ([id]) => [h('code', id), h('div.muted', entryTime(id))] },
				{ title: 'Fields', cell: ([, fields]) => entryFields(fields) },
			],
			buttons: ([id]) =>
				rowButton(ctx, 'XDEL', 'Delete', id, async () => {
					if (await confirmDelete('Delete this entry?', id)) {
						write('XDEL', key, id);
					}
				}),
			tools: ctx.may('XADD') && h('button.primary', { type: 'button', onclick: add }, 'Add entry'),
		});

		const order = h('select', { name: 'order' }, h('option', 'Newest first'), h('option', 'Oldest first'));
		const from = h('input', { type: 'text', name: 'from', placeholder: 'YYYY-MM-DD hh:mm:ss' });
		const total = () => ctx.run('XLEN', key);
		const show = () => {
			const begin = parseTime(from.value.trim());
			const [command, first, last] =
				order.value === 'Oldest first' ? ['XRANGE', begin ?? '-', '+'] : ['XREVRANGE', begin ?? '+', '-'];
			return list.show(
				async (after) => {
					const rows = await forPreview(ctx).run(command, key, after ?? first, last, 'COUNT', pageSize);
					return [rows, rows.length < pageSize ? null : '(' + rows.at(-1)[0]];
				},
				begin === undefined ? total : undefined,
			);
		};
		const groups = h('section');
		el.append(
			h(
				'form.filter',
				{ onsubmit: (event) => event.preventDefault(), onchange: () => ctx.try(show) },
				field('Order', {}, order),
				field('From', {}, from),
			),
			list.el,
			groups,
		);
		await show();
		if (ctx.may('XINFO GROUPS')) {
			await showGroups(groups, ctx, key);
		}
	},
};
