// The slow log view. With COMMANDLOG (Valkey, Vermilion) it also shows large requests and replies.

import { Bytes } from '../api.js';
import { formatSecond } from '../time.js';
import { button, bytes, column, count, h, micros, select, table } from '../ui.js';
import { Nodes, describeThreshold } from './nodes.js';

const maxEntries = 1000;
const period = 5000;
const maxInlineChars = 200; // longer commands are collapsed

// The kinds of logs. limit is the configuration parameter that holds the logging threshold.
const kinds = [
	{
		title: 'Slow commands',
		measure: 'Duration',
		get: ['SLOWLOG', 'GET', maxEntries],
		reset: ['SLOWLOG', 'RESET'],
		limit: 'slowlog-log-slower-than',
		unit: 'Microseconds',
		show: micros,
	},
	...['request', 'reply'].map((what) => ({
		title: what === 'request' ? 'Large requests' : 'Large replies',
		measure: 'Size',
		get: ['COMMANDLOG', 'GET', maxEntries, 'large-' + what],
		reset: ['COMMANDLOG', 'RESET', 'large-' + what],
		limit: `commandlog-${what}-larger-than`,
		unit: 'Bytes',
		show: bytes,
	})),
];

// parse parses an entry. Vermilion adds any user other than default to the client's name.
function parse([id, time, size, args, address, client]) {
	const [, name = client, user = ''] = /^(\S*?) ?\(user (.*)\)$/s.exec(String(client)) ?? [];
	return { id, time, size, args, address, name, user };
}

const commandName = (command) => command.slice(0, 2).join(' ');

// quote formats an argument so that it can be pasted into redis-cli.
const quote = (arg) =>
	/^[^\s"'\\]+$/.test(arg) ? String(arg) : arg instanceof Bytes ? `"${arg}"` : JSON.stringify(arg);

// command renders an entry's command. expanded holds the long commands that the user has opened.
function command(text, expanded) {
	if (text.length <= maxInlineChars) {
		return h('code', text);
	}
	const ontoggle = ({ target }) => expanded[target.open ? 'add' : 'delete'](text);
	const summary = h('summary', h('code', text.slice(0, maxInlineChars) + ' …'));
	return h('details', { open: expanded.has(text), ontoggle }, summary, h('code', text));
}

/** @type {View} */
export default {
	name: 'slowlog',
	title: 'Slow log',
	icon: 'clock',
	needs: ['SLOWLOG GET'],
	uses: ['SLOWLOG RESET', 'COMMANDLOG GET', 'COMMANDLOG RESET', 'CONFIG GET', 'CONFIG SET'],

	mount(el, ctx) {
		const available = kinds.filter((k) => ctx.may(commandName(k.get)));
		let kind = available[0];
		let entries = [];
		const expanded = new Set();
		const nodes = new Nodes(ctx);
		const measure = h('span');
		const list = table(
			[
				{
					title: 'Time',
					cell: ({ time }) => h('time', formatSecond(time * 1000)),
					sortBy: ({ time, id }) => time + id / 1e9, // the ID breaks ties within a second
				},
				{ title: measure, number: true, cell: ({ size }) => kind.show(size), sortBy: ({ size }) => size },
				{
					title: 'Command',
					cell: ({ args }) => command(args.map(quote).join(' '), expanded),
					sortBy: ({ args }) => args.join(' '),
				},
				{
					title: 'Client',
					cell: ({ address, name }) => [name && h('div', String(name)), h('span.muted', address)],
					sortBy: ({ address, name }) => name || address,
				},
				{ ...column('User', ({ user }) => user), hidden: () => !entries.some(({ user }) => user) },
				nodes.column,
			],
			{ label: 'Entries', empty: 'The log is empty.' },
		);
		const onchange = () => choose(available[choice.selectedIndex]);
		const choice = select(
			{ 'aria-label': 'Kind', onchange },
			available.map((k) => k.title),
		);
		const search = h('input', { type: 'search', placeholder: 'Find', 'aria-label': 'Find', oninput: show });
		const limit = h('span.muted.data', { role: 'status' });
		const reset = button('Reset', clear);
		const change = button('Change threshold', changeLimit);
		el.append(
			h(
				'div.tools',
				available.length > 1 && choice,
				search,
				nodes.selector,
				limit,
				ctx.may('CONFIG SET') && change,
				reset,
			),
			nodes.errors,
			h('section.card.data', list.el),
		);

		function show() {
			const text = search.value.toLowerCase();
			const words = ({ node, args, address, name, user }) => [node.name, ...args, address, name, user].join(' ');
			list.show(entries.filter((entry) => words(entry).toLowerCase().includes(text)));
		}

		async function load() {
			const logs = await nodes.run(...kind.get);
			entries = logs.flatMap(({ node, reply }) => reply.map((entry) => ({ node, ...parse(entry) })));
			entries.sort((a, b) => b.time - a.time);
			show();
			limit.textContent = describeThreshold(await nodes.parameter(kind.limit), (value) =>
				value < 0
					? 'Logging is off.'
					: value === 0
						? 'All commands are logged.'
						: `Threshold: ${kind.show(value)}.`,
			);
		}

		function choose(next) {
			kind = next;
			measure.textContent = kind.measure;
			reset.hidden = !ctx.may(commandName(kind.reset));
			ctx.status.reset();
		}

		function clear() {
			return nodes.resetLog('Reset the log?', `${count(entries.length)} entries will be deleted.`, kind.reset);
		}

		function changeLimit() {
			const label = kind.unit + ' (0 logs everything, -1 turns logging off)';
			return nodes.changeThreshold(kind.limit, 'Logging threshold', label, -1);
		}

		choose(kind);
		ctx.every(period, load);
	},
};
