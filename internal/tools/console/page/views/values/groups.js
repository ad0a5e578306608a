// The groups that read a stream, their consumers, and the entries that were delivered but not acknowledged.

import { pairs } from '../../api.js';
import { count, duration, h, plural, table } from '../../ui.js';
import { ask, elements, offer, portion, sure } from './elements.js';

const objects = (reply) => reply.map((one) => Object.fromEntries(pairs(one)));

// showGroups fills a part of the page with the groups of a stream; one of them is shown below when it is chosen.
export async function showGroups(el, ctx, key) {
	const chosen = h('section');
	const reload = () => ctx.try(() => showGroups(el, ctx, key));

	async function create() {
		const from = ['Begin behind the entry: $ is the newest, 0 is before all', '$', { required: true }];
		const answer = await ask('New group', { name: ['Name', '', { required: true }], from }, 'Create');
		if (answer && (await ctx.try(() => ctx.run('XGROUP', 'CREATE', key, answer.name, answer.from)))) {
			reload();
		}
	}

	async function destroy(name) {
		const gone = await sure('Delete this group, with what it has not acknowledged?', name);
		if (gone && (await ctx.try(() => ctx.run('XGROUP', 'DESTROY', key, name)))) {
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
			{ title: 'Not read yet', number: true, cell: ({ lag }) => (typeof lag === 'number' ? count(lag) : '?') },
			{ title: 'Read up to', cell: (group) => h('code', group['last-delivered-id']) },
			{
				title: '',
				cell: ({ name }) =>
					h(
						'div.actions',
						offer(ctx, 'XGROUP DESTROY', 'Delete', name, () => destroy(name)),
					),
			},
		],
		{ label: 'Groups', empty: 'No group reads this stream.' },
	);
	list.show(objects(await ctx.run('XINFO', 'GROUPS', key)));
	el.replaceChildren(
		h('h3', 'Consumer groups'),
		list.el,
		h('div.actions', ctx.may('XGROUP CREATE') && h('button', { type: 'button', onclick: create }, 'Add group')),
		chosen,
	);
}

async function showGroup(el, ctx, key, group) {
	const reload = () => ctx.try(() => showGroup(el, ctx, key, group));
	const change = async (...command) => (await ctx.try(() => ctx.run(...command))) && reload();

	async function claim([id, owner]) {
		const answer = await ask(
			`Give ${id} to another consumer`,
			{ to: ['Consumer', '', { required: true }] },
			'Give',
		);
		if (answer && answer.to !== owner) {
			change('XCLAIM', key, group, answer.to, 0, id, 'JUSTID');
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
						offer(ctx, 'XGROUP DELCONSUMER', 'Delete', name, async () => {
							const what = `${name}, with ${plural(pending, 'pending message')},`;
							if (await sure('Delete this consumer?', what)) {
								change('XGROUP', 'DELCONSUMER', key, group, name);
							}
						}),
					),
			},
		],
		{ label: 'Consumers', empty: 'No consumer has read yet.' },
	);
	const pending = elements(ctx, {
		noun: 'message',
		columns: [
			{ title: 'Pending message', cell: ([id]) => h('code', id) },
			{ title: 'Consumer', cell: ([, owner]) => String(owner), order: ([, owner]) => String(owner) },
			{ title: 'For', number: true, cell: ([, , idle]) => duration(idle / 1000), order: ([, , idle]) => idle },
			{ title: 'Delivered', number: true, cell: ([, , , times]) => count(times) + ' ×', order: (row) => row[3] },
		],
		buttons: (row) => [
			offer(ctx, 'XACK', 'Acknowledge', row[0], () => change('XACK', key, group, row[0])),
			offer(ctx, 'XCLAIM', 'Give to', row[0], () => claim(row)),
		],
	});
	consumers.show(objects(await ctx.run('XINFO', 'CONSUMERS', key, group)));
	await pending.show(async (after) => {
		const rows = await ctx.run('XPENDING', key, group, after ?? '-', '+', portion);
		return [rows, rows.length < portion ? null : '(' + rows.at(-1)[0]];
	});
	el.replaceChildren(h('h3', `Group ${group}`), consumers.el, pending.el);
}
