// A stream's consumer groups, their consumers and their pending entries.

import { displayName, objectOf } from '../../api.js';
import { count, duration, h, plainButton, plural, table } from '../../ui.js';
import { pagedTable, pageSize, refreshInterval, rowButton, tool, writers } from './elements.js';
import { readPreviews } from './preview.js';
import { confirmDelete, promptValues } from './prompt.js';
import { entryCell } from './viewer.js';

let chosenID = ''; // identifies the stream and the group that the user opened last, so that a reload keeps it open

// showGroups renders the groups of a stream into el, with the details of the selected group below.
/** @param {Context} ctx */
export function showGroups(el, ctx, key) {
	const { write } = writers(ctx, key);
	const idOf = (name) => [key, name].map(displayName).join('\n');
	const details = h('section');
	let shown = { id: '', ctx: ctx.child() };

	// open shows the details of a group, or of none if name is undefined.
	function open(name) {
		const id = name === undefined ? '' : idOf(name);
		if (id !== shown.id) {
			shown.ctx.cancel();
			shown = { id: (chosenID = id), ctx: ctx.child() };
			details.replaceChildren(...(id ? groupDetails(shown.ctx, key, name) : []));
		}
	}

	function create() {
		const from = ['Start after this ID ($ for new entries only, 0 for all)', '$', { required: true }];
		const save = ({ name, from }) => write(['XGROUP', 'CREATE', key, name, from]);
		return promptValues('New group', { name: ['Name', '', { required: true }], from }, save, 'Create');
	}

	const destroy = ({ name }) => remove(ctx, key, name);

	const list = table(
		[
			{ title: 'Group', cell: ({ name }) => plainButton(displayName(name), () => open(name)) },
			{ title: 'Consumers', number: true, cell: (group) => count(group.consumers) },
			{ title: 'Pending', number: true, cell: (group) => count(group.pending) },
			{ title: 'Lag', number: true, cell: ({ lag }) => (typeof lag === 'number' ? count(lag) : '?') },
			{ title: 'Last delivered ID', cell: (group) => h('code', group['last-delivered-id']) },
			{ title: '', cell: (row) => rowButton(ctx, 'XGROUP DESTROY', 'Delete', row.name, () => destroy(row)) },
		],
		{ label: 'Groups', empty: 'No consumer groups.' },
	);
	const tools = h('div.actions', tool(ctx, 'XGROUP CREATE', 'Add group', create));
	el.append(h('h3', 'Consumer groups'), list.el, tools, details, h('h3', 'Entries'));
	ctx.every(refreshInterval, async () => {
		const groups = (await ctx.run('XINFO', 'GROUPS', key)).map(objectOf);
		list.show(groups);
		open(groups.find(({ name }) => idOf(name) === chosenID)?.name);
	});
}

// remove deletes a group or, if one is given, its consumer. It asks again if that has received a message meanwhile.
/** @param {Context} ctx */
async function remove(ctx, key, group, ...consumer) {
	const [noun, verb] = consumer.length ? ['consumer', 'DELCONSUMER'] : ['group', 'DESTROY'];
	const [, , last, owners] = await ctx.view.run('XPENDING', key, group);
	const isMeant = ([name]) => consumer.every((own) => displayName(own) === displayName(name));
	const n = (owners ?? []).filter(isMeant).reduce((sum, [, pending]) => sum + Number(pending), 0);
	if (await confirmDelete(`Delete this ${noun} and its ${plural(n, 'pending message')}?`, consumer[0] ?? group)) {
		const newer = ['XPENDING', key, group, n ? '(' + last : '-', '+', 1, ...consumer];
		const describe = ([now]) => `The message ${now[0]?.[0]} is pending.`;
		await writers(ctx, key).replace(newer, [], [['XGROUP', verb, key, group, ...consumer]], { describe });
	}
}

/** @param {Context} ctx */
function groupDetails(ctx, key, group) {
	const { write } = writers(ctx, key);
	const gone = 'The message is no longer pending.';

	function claim([id]) {
		const save = ({ to }) => write(['XCLAIM', key, group, to, 0, id, 'JUSTID'], gone);
		const to = ['Consumer', '', { required: true }];
		return promptValues(`Reassign ${id} to another consumer`, { to }, save, 'Reassign');
	}

	const dismiss = ({ name }) => remove(ctx, key, group, name);

	const consumers = table(
		[
			{ title: 'Consumer', cell: ({ name }) => displayName(name) },
			{ title: 'Pending', number: true, cell: ({ pending }) => count(pending) },
			{ title: 'Last seen', number: true, cell: ({ idle }) => duration(idle / 1000) + ' ago' },
			{ title: '', cell: (row) => rowButton(ctx, 'XGROUP DELCONSUMER', 'Delete', row.name, () => dismiss(row)) },
		],
		{ label: 'Consumers', empty: 'No consumers.' },
	);
	const pending = pagedTable(ctx, {
		noun: 'message',
		columns: [
			{
				title: 'Pending message',
				cell: ([id, , , , entry]) => [h('code', id), entry ? entryCell(entry[1]) : h('p.muted', 'deleted')],
			},
			{ title: 'Consumer', cell: ([, owner]) => displayName(owner), sortBy: ([, owner]) => String(owner) },
			{ title: 'Idle', number: true, cell: ([, , idle]) => duration(idle / 1000), sortBy: ([, , idle]) => idle },
			{ title: 'Delivered', number: true, cell: ([, , , times]) => count(times) + ' ×', sortBy: (row) => row[3] },
		],
		buttons: (row) => [
			rowButton(ctx, 'XACK', 'Acknowledge', row[0], () => write(['XACK', key, group, row[0]], gone)),
			rowButton(ctx, 'XCLAIM', 'Reassign', row[0], () => claim(row)),
		],
	});
	pending.show(async (after) => {
		const rows = await ctx.run('XPENDING', key, group, after ?? '-', '+', pageSize);
		const commands = rows.map(([id]) => ['XRANGE', key, id, id]);
		(await readPreviews(ctx, commands)).forEach(([entry], i) => rows[i].push(entry));
		return [rows, rows.length < pageSize ? null : '(' + rows.at(-1)[0]];
	});
	ctx.every(refreshInterval, async () =>
		consumers.show((await ctx.run('XINFO', 'CONSUMERS', key, group)).map(objectOf)),
	);
	return [h('h3', `Group ${displayName(group)}`), consumers.el, pending.el];
}
