// Who is connected, and what each does.

import { bytes, count, dialog, duration, h, inUse, notice, table } from '../ui.js';
import { Nodes } from './nodes.js';

const period = 3000;
const most = 500; // rows

// Letters among the flags, and what a client with them does.
const states = {
	b: 'waits in a blocking command',
	x: 'in a transaction',
	P: 'subscribed',
	O: 'monitors',
	S: 'replica',
	M: 'master',
	t: 'caches keys',
};

// parse reads a line of CLIENT LIST: {id: '3', addr: '127.0.0.1:5123', ...}.
const parse = (line) => Object.fromEntries(line.split(' ').map((pair) => pair.split(/=(.*)/s, 2)));

const doing = (client) =>
	[...client.flags]
		.map((flag) => states[flag])
		.filter(Boolean)
		.join(', ');

const command = (client) => (client.cmd === 'NULL' ? '–' : client.cmd.replace('|', ' ').toUpperCase());

export default {
	name: 'clients',
	title: 'Clients',
	icon: 'users',
	needs: ['CLIENT LIST'],
	uses: ['CLIENT KILL'],

	mount(el, ctx) {
		let clients = []; // with the node of each
		const nodes = new Nodes(ctx, () => ctx.try(load));
		const number = (title, name, format) => ({
			title,
			number: true,
			cell: (client) => format(Number(client[name] ?? 0)),
			order: (client) => Number(client[name] ?? 0),
		});
		const list = table(
			[
				{
					title: 'Client',
					cell: (client) => [client.name && h('div', client.name), h('span.muted', client.addr)],
					order: (client) => client.name || client.addr,
				},
				{ title: 'User', cell: (client) => client.user ?? '–', order: (client) => client.user },
				{
					title: 'Last command',
					cell: (client) => [h('code', command(client)), h('div.muted', doing(client))],
					order: command,
				},
				nodes.column,
				number('Database', 'db', String),
				number('Idle', 'idle', duration),
				number('Connected', 'age', duration),
				number('Memory', 'tot-mem', bytes),
				...(ctx.may('CLIENT KILL') ? [{ title: '', cell: killer }] : []),
			],
			{ label: 'Clients', empty: 'No client is like that.', most },
		);
		const search = h('input', {
			type: 'search',
			placeholder: 'Find: name, address, user, command',
			'aria-label': 'Find',
			oninput: show,
		});
		const state = h('span.muted', { role: 'status' });
		el.append(h('div.tools', search, nodes.choice, state), nodes.missing, h('section.card', list.el));

		function killer(client) {
			const name = client.name || client.addr;
			const attributes = {
				type: 'button',
				'aria-label': 'Disconnect ' + name,
				onclick: () => kill(client, name),
			};
			return h('div.actions', h('button.plain', attributes, 'Disconnect'));
		}

		async function kill(client, name) {
			const question = h(
				'p',
				h('code', name),
				' loses its connection, and what it is doing. It may connect again.',
			);
			if (
				(await dialog('Disconnect this client?', question, { action: 'Disconnect', danger: true })) &&
				(await ctx.try(() => ctx.at(client.node.at).run('CLIENT', 'KILL', 'ID', client.id)))
			) {
				notice(name + ' is disconnected.');
				ctx.try(load);
			}
		}

		function show() {
			const text = search.value.toLowerCase();
			const found = clients.filter((client) =>
				[
					client.name,
					client.node.name,
					client.addr,
					client.user,
					command(client),
					doing(client),
					client['lib-name'],
				]
					.join(' ')
					.toLowerCase()
					.includes(text),
			);
			const shown = found.length > most ? `, ${most} shown` : '';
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

		ctx.every(period, () => inUse() || load());
	},
};
