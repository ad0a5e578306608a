// A stream's consumer groups, their consumers and their pending entries.

import { pairs } from '../../api.js';
import { count, duration, h, plural, table } from '../../ui.js';
import { promptValues, pagedTable, rowButton, pageSize, confirmDelete } from './elements.js';

const objects = (reply) => reply.map((item) => Object.fromEntries(pairs(item)));

// showGroups renders the groups of a stream into el, with the details of the selected group below.
/** @param {Context} ctx */
export async function showGroups(el, ctx, key) {
	const chosen = h('section');
	const reload = () => ctx.try(() => showGroups(el, ctx, key));

	async function create() {
		const from = ['Start after this ID ($ for new entries only, 0 for all)', '$', { required: true }];
		const answer = await promptValues('New group', { name: ['Name', '', { required: true }], from }, 'Create');
		if (answer && (await ctx.try(() => ctx.run('XGROUP', 'CREATE', key, answer.name, answer.from)))) {
			reload();
		}
	}

	async function destroy(name) {
		const confirmed = await confirmDelete('Delete this group and its pending entries?', name);
		if (confirmed && (await ctx.try(() => ctx.run('XGROUP', 'DESTROY', key, name)))) {
			reload();
		}
	}

	const list = table(
		[
			{
				title: 'Group',
				cell: ({ name }) =>
					h(
						'button.plain',
						{ type: 'button', onclick: () => ctx.try(() => showGroup(chosen, ctx, key, name)) },
						String(name),
					),
			},
			{ title: 'Consumers', number: true, cell: (group) => count(group.consumers) },
			{ title: 'Pending', number: true, cell: (group) => count(group.pending) },
			{ title: 'Lag', number: true, cell: ({ lag }) => (typeof lag === 'number' ? count(lag) : '?') },
			{ title: 'Last delivered ID', cell: (group) => h('code', group['last-delivered-id']) },
			{
				title: '',
				cell: ({ name }) =>
					h(
						'div.actions',
						rowButton(ctx, 'XGROUP DESTROY', 'Delete', name, () => destroy(name)),
					),
			},
		],
		{ label: 'Groups', empty: 'No consumer groups.' },
	);
	list.show(objects(await ctx.run('XINFO', 'GROUPS', key)));
	el.replaceChildren(
		h('h3', 'Consumer groups'),
		list.el,
		h('div.actions', ctx.may('XGROUP CREATE') && h('button', { type: 'button', onclick: create }, 'Add group')),
		chosen,
	);
}

/** @param {Context} ctx */
async function showGroup(el, ctx, key, group) {
	const reload = () => ctx.try(() => showGroup(el, ctx, key, group));
	const write = async (...command) => (await ctx.try(() => ctx.run(...command))) && reload();

	async function claim([id, owner]) {
		const answer = await promptValues(
			`Reassign ${id} to another consumer`,
			{ to: ['Consumer', '', { required: true }] },
			'Reassign',
		);
		if (answer && answer.to !== owner) {
			write('XCLAIM', key, group, answer.to, 0, id, 'JUSTID');
		}
	}

	const consumers = table(
		[
			{ title: 'Consumer', cell: ({ name }) => String(name) },
			{ title: 'Pending', number: true, cell: ({ pending }) => count(pending) },
			{ title: 'Last seen', number: true, cell: ({ idle }) => duration(idle / 1000) + ' ago' },
			{
				title: '',
				cell: ({ name, pending }) =>
					h(
						'div.actions',
						rowButton(ctx, 'XGROUP DELCONSUMER', 'Delete', name, async () => {
							const what = `${name}, with ${plural(pending, 'pending message')},`;
							if (await confirmDelete('Delete this consumer?', what)) {
								write('XGROUP', 'DELCONSUMER', key, group, name);
							}
						}),
					),
			},
		],
		{ label: 'Consumers', empty: 'No consumers.' },
	);
	const pending = pagedTable(ctx, {
		noun: 'message',
		columns: [
			{ title: 'Pending message', cell: ([id]) => h('code', id) },
			{ title: 'Consumer', cell: ([, owner]) => String(owner), sortBy: ([, owner]) => String(owner) },
			{ title: 'Idle', number: true, cell: ([, , idle]) => duration(idle / 1000), sortBy: ([, , idle]) => idle },
			{ title: 'Delivered', number: true, cell: ([, , , times]) => count(times) + ' ×', sortBy: (row) => row[3] },
		],
		buttons: (row) => [
			rowButton(ctx, 'XACK', 'Acknowledge', row[0], () => write('XACK', key, group, row[0])),
			rowButton(ctx, 'XCLAIM', 'Reassign', row[0], () => claim(row)),
		],
	});
	consumers.show(objects(await ctx.run('XINFO', 'CONSUMERS', key, group)));
	await pending.show(async (after) => {
		const rows = await ctx.run('XPENDING', key, group, after ?? '-', '+', pageSize);
		return [rows, rows.length < pageSize ? null : '(' + rows.at(-1)[0]];
	});
	el.replaceChildren(h('h3', `Group ${group}`), consumers.el, pending.el);
}
