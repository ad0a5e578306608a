// The clients view: connected clients and their last commands.

import { refreshNow } from '../refresh.js';
import { bytes, confirm, count, duration, h, notice, numberColumn, table } from '../ui.js';
import { Nodes } from './nodes.js';
import { rowButton } from './values/elements.js';

const period = 3000;
const maxRows = 500;

// Descriptions of the flags in CLIENT LIST.
const states = {
	b: 'blocked',
	x: 'in a transaction',
	P: 'subscribed',
	O: 'monitoring',
	S: 'replica',
	M: 'master',
	t: 'client-side caching',
};

// parse parses a line of CLIENT LIST: {id: '3', addr: '127.0.0.1:5123', ...}.
const parse = (line) => Object.fromEntries(line.split(' ').map((pair) => pair.split(/=(.*)/s, 2)));

const flagsText = (client) =>
	[...client.flags]
		.map((flag) => states[flag])
		.filter(Boolean)
		.join(', ');

const nameOf = (client) => client.name || client.addr;

// isInternal reports whether a client is the one through which a follower applies its Raft log.
const isInternal = ({ name, flags }) => name === 'raft-log' && flags.includes('M');

const command = (client) => (client.cmd === 'NULL' ? '–' : client.cmd.replace('|', ' ').toUpperCase());

/** @type {View} */
export default {
	name: 'clients',
	title: 'Clients',
	icon: 'users',
	needs: ['CLIENT LIST'],
	uses: ['CLIENT KILL'],

	mount(el, ctx) {
		let clients = []; // parsed lines, each with its node
		const nodes = new Nodes(ctx);
		const number = (title, name, format) => numberColumn(title, (client) => Number(client[name]), format);
		const killButton = (client) =>
			!isInternal(client) && rowButton(ctx, 'CLIENT KILL', 'Disconnect', nameOf(client), () => kill(client));
		const list = table(
			[
				{
					title: 'Client',
					cell: (client) => [client.name && h('div', client.name), h('span.muted', client.addr)],
					sortBy: nameOf,
				},
				{ title: 'User', cell: (client) => client.user ?? '–', sortBy: (client) => client.user },
				{
					title: 'Last command',
					cell: (client) => [h('code', command(client)), h('div.muted', flagsText(client))],
					sortBy: command,
				},
				nodes.column,
				number('Database', 'db', String),
				number('Idle', 'idle', duration),
				number('Connected', 'age', duration),
				number('Memory', 'tot-mem', bytes),
				{ title: '', cell: (row) => h('div.actions', killButton(row)), hidden: () => !ctx.may('CLIENT KILL') },
			],
			{ label: 'Clients', empty: 'No matching clients.', maxRows },
		);
		const search = h('input', {
			type: 'search',
			placeholder: 'Name, address, user or command',
			'aria-label': 'Find',
			oninput: show,
		});
		const state = h('span.muted.data', { role: 'status' });
		el.append(h('div.tools', search, nodes.selector, state), nodes.errors, h('section.card.data', list.el));

		async function kill(client) {
			const name = nameOf(client);
			const effect = ' will be disconnected and its current command aborted. It may reconnect.';
			if (await confirm('Disconnect this client?', [h('code', name), effect], 'Disconnect')) {
				// The ID alone may belong to another client, if the server has restarted.
				const command = ['CLIENT', 'KILL', 'ID', client.id, 'ADDR', client.addr];
				const killed = await ctx.forNode(client.node.host).run(...command);
				refreshNow();
				if (killed === 0) {
					throw new Error(`${name} is no longer connected. No client was disconnected.`);
				}
				notice(name + ' was disconnected.');
			}
		}

		function show() {
			const text = search.value.toLowerCase();
			const words = (c) =>
				[c.name, c.node.name, c.addr, c.user, command(c), flagsText(c), c['lib-name']].join(' ');
			const found = clients.filter((client) => words(client).toLowerCase().includes(text));
			const shown = found.length > maxRows ? `, ${maxRows} shown` : '';
			state.textContent = `${count(found.length)} of ${count(clients.length)}` + shown;
			list.show(found);
		}

		async function load() {
			const lists = await nodes.run('CLIENT', 'LIST');
			clients = lists.flatMap(({ node, reply }) =>
				String(reply)
					.trim()
					.split('\n')
					.map((line) => ({ ...parse(line), node })),
			);
			show();
		}

		ctx.every(period, load);
	},
};
