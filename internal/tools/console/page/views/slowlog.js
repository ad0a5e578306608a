// Commands that took long, and in Valkey also those with large requests or replies.

import { Bytes } from '../api.js';
import { bytes, count, dialog, field, h, inUse, micros, notice, table } from '../ui.js';
import { Nodes, told } from './nodes.js';

const most = 1000; // entries that are read
const period = 5000;
const long = 200; // characters of a command that are shown at once

// Kinds of logs. limit is the parameter from whose value on a command is kept.
const kinds = [
	{
		title: 'Slow commands',
		measure: 'Took',
		get: ['SLOWLOG', 'GET', most],
		reset: ['SLOWLOG', 'RESET'],
		limit: 'slowlog-log-slower-than',
		unit: 'Microseconds',
		show: micros,
	},
	...['request', 'reply'].map((what) => ({
		title: what === 'request' ? 'Large requests' : 'Large replies',
		measure: 'Size',
		get: ['COMMANDLOG', 'GET', most, 'large-' + what],
		reset: ['COMMANDLOG', 'RESET', 'large-' + what],
		limit: `commandlog-${what}-larger-than`,
		unit: 'Bytes',
		show: bytes,
	})),
];

const right = (command) => command.slice(0, 2).join(' ');

// quote writes an argument so that it can be typed again.
const quote = (arg) =>
	/^[^\s"'\\]+$/.test(arg) ? String(arg) : arg instanceof Bytes ? `"${arg}"` : JSON.stringify(arg);

function command(text) {
	if (text.length <= long) {
		return h('code', text);
	}
	return h('details', h('summary', h('code', text.slice(0, long) + ' …')), h('code', text));
}

export default {
	name: 'slowlog',
	title: 'Slow log',
	icon: 'clock',
	needs: ['SLOWLOG GET'],
	uses: ['SLOWLOG RESET', 'COMMANDLOG GET', 'COMMANDLOG RESET', 'CONFIG GET', 'CONFIG SET'],

	mount(el, ctx) {
		const offered = kinds.filter((k) => ctx.may(right(k.get)));
		let kind = offered[0];
		let entries = []; // {node, entry}
		const nodes = new Nodes(ctx, () => choose(kind));
		const measure = h('span');
		const list = table(
			[
				{
					title: 'When',
					cell: ({ time }) => h('time', new Date(time * 1000).toLocaleString()),
					order: ({ time, id }) => time + id / 1e9, // of the same second the later one has the greater ID
				},
				{ title: measure, number: true, cell: ({ size }) => kind.show(size), order: ({ size }) => size },
				{
					title: 'Command',
					cell: ({ args }) => command(args.map(quote).join(' ')),
					order: ({ args }) => args.join(' '),
				},
				{
					title: 'Client',
					cell: ({ address, name }) => [name && h('div', String(name)), h('span.muted', address)],
					order: ({ address, name }) => name || address,
				},
				nodes.column,
			],
			{ label: 'Entries', empty: 'No command was kept.' },
		);
		const choice = h(
			'select',
			{ 'aria-label': 'Kind', onchange: () => choose(offered[choice.selectedIndex]) },
			offered.map((k) => h('option', k.title)),
		);
		const search = h('input', { type: 'search', placeholder: 'Find', 'aria-label': 'Find', oninput: show });
		const limit = h('span.muted', { role: 'status' });
		const reset = h('button', { type: 'button', onclick: clear }, 'Reset');
		const change = h('button', { type: 'button', onclick: changeLimit }, 'Change limit');
		el.append(
			h(
				'div.tools',
				offered.length > 1 && choice,
				search,
				nodes.choice,
				limit,
				ctx.may('CONFIG SET') && change,
				reset,
			),
			nodes.missing,
			h('section.card', list.el),
		);

		function show() {
			const text = search.value.toLowerCase();
			const words = ({ node, args, address, name }) => [node.name, ...args, address, name].join(' ');
			list.show(entries.filter((entry) => words(entry).toLowerCase().includes(text)));
		}

		async function load() {
			const from = kind;
			const logs = await nodes.run(...from.get);
			if (from === kind) {
				entries = logs
					.flatMap(({ node, reply }) =>
						reply.map(([id, time, size, args, address, name]) => ({
							node,
							id,
							time,
							size,
							args,
							address,
							name,
						})),
					)
					.sort((a, b) => b.time - a.time);
				show();
			}
		}

		async function loadLimit() {
			limit.textContent = told(await nodes.parameter(kind.limit), (value) =>
				value < 0 ? 'Nothing is kept.' : value === 0 ? 'All are kept.' : `Kept from ${kind.show(value)} on.`,
			);
		}

		function choose(next) {
			kind = next;
			measure.textContent = kind.measure;
			reset.hidden = !ctx.may(right(kind.reset));
			ctx.try(() => Promise.all([load(), loadLimit()]));
		}

		async function clear() {
			const question = h('p', `${count(entries.length)} entries will be gone for everybody.`);
			if (
				(await dialog('Reset the log?', question, { action: 'Reset', danger: true })) &&
				(await ctx.try(() => nodes.run(...kind.reset)))
			) {
				ctx.try(load);
			}
		}

		async function changeLimit() {
			const known = await nodes.parameter(kind.limit);
			const answer = await dialog(
				'From when on is a command kept?',
				field(kind.unit + '; 0 keeps all, -1 none', {
					name: 'value',
					type: 'number',
					min: -1,
					required: true,
					value: known[0]?.value,
				}),
				{ action: 'Change' },
			);
			if (answer) {
				await ctx.try(async () => {
					if (await nodes.setParameter(kind.limit, known, answer.value)) {
						notice('Changed until the server restarts. CONFIG REWRITE keeps it.');
					}
				});
				ctx.try(loadLimit);
			}
		}

		choose(kind);
		ctx.every(period, () => inUse() || load());
	},
};
