// Streams: entries by time, and the groups that read them.

import { pairs } from '../../api.js';
import { field, h } from '../../ui.js';
import { ask, brief, changes, elements, offer, portion, shown, sure } from './elements.js';
import { showGroups } from './groups.js';

// parseFields reads what somebody has typed: a line for each field, with its value behind the first "=".
function parseFields(text) {
	const lines = text.split('\n').filter((line) => line.trim());
	return lines.flatMap((line) => {
		const [name, ...rest] = line.split('=');
		return [name.trim(), rest.join('=').trim()];
	});
}

// entryTime is when an entry was added, if its ID says so.
function entryTime(id) {
	const time = Number(id.split('-')[0]);
	return time > 1e12 && time < 1e14 ? new Date(time).toLocaleString('sv') : '';
}

const entryFields = (fields) =>
	h(
		'dl.entry',
		pairs(fields ?? []).map(([name, value]) => h('div', h('dt', shown(name)), h('dd', shown(value)))),
	);

export default {
	type: 'stream',
	read: 'XRANGE',
	uses: [
		...['XADD', 'XDEL', 'XINFO GROUPS', 'XINFO CONSUMERS', 'XPENDING', 'XACK', 'XCLAIM'],
		...['XGROUP CREATE', 'XGROUP DESTROY', 'XGROUP DELCONSUMER'],
	],
	create: {
		command: 'XADD',
		fields: { fields: ['First entry: a line for each field, such as name=value'] },
		args: ({ fields }) => ['*', ...parseFields(fields)],
	},

	async mount(el, ctx, key, reload) {
		const { change } = changes(ctx, key, reload);

		async function add() {
			const answer = await ask('New entry', { fields: ['A line for each field, such as name=value'] }, 'Add');
			if (answer) {
				change('XADD', key, '*', ...parseFields(answer.fields));
			}
		}

		const list = elements(ctx, {
			noun: 'entry',
			columns: [
				{ title: 'ID', cell: ([id]) => [h('code', id), h('div.muted', entryTime(id))] },
				{ title: 'Fields', cell: ([, fields]) => entryFields(fields) },
			],
			buttons: ([id]) =>
				offer(ctx, 'XDEL', 'Delete', id, async () => {
					if (await sure('Delete this entry?', id)) {
						change('XDEL', key, id);
					}
				}),
			tools: ctx.may('XADD') && h('button.primary', { type: 'button', onclick: add }, 'Add entry'),
		});

		const order = h('select', { name: 'order' }, h('option', 'Newest first'), h('option', 'Oldest first'));
		const from = h('input', { type: 'datetime-local', step: 1, name: 'from' });
		const total = () => ctx.run('XLEN', key);
		const show = () => {
			const begin = from.value ? new Date(from.value).getTime() : null;
			const [command, first, last] =
				order.value === 'Oldest first' ? ['XRANGE', begin ?? '-', '+'] : ['XREVRANGE', begin ?? '+', '-'];
			return list.show(
				async (after) => {
					const rows = await brief(ctx).run(command, key, after ?? first, last, 'COUNT', portion);
					return [rows, rows.length < portion ? null : '(' + rows.at(-1)[0]];
				},
				begin === null ? total : undefined,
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
