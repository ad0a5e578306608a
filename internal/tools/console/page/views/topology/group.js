// The servers that belong together, found by what they say about each other.

import { numbered, parseInfo } from '../../info.js';

// Server is one of the group, as it was at the last look.
//
//	host      host:port, by which the others know it; '' if nobody has named it
//	info      what INFO says, null if it does not answer
//	follows   the host of its master, '' if it is one
//	behind    bytes of changes that a replica lacks, lag: seconds since its master has heard of it; null if unknown
//	link      of a replica: up, syncing, down
//	id, slots [[first, last], ...], open [{slot, to}] and flags, in a cluster
class Server {
	constructor(host, info) {
		this.host = host;
		this.info = info;
		this.follows = info?.role === 'slave' ? address(info.master_host, info.master_port) : '';
		this.behind = null;
		this.lag = null;
		this.slots = [];
		this.open = [];
		this.flags = [];
	}

	get name() {
		return this.host || (this.info ? `port ${this.info.tcp_port}` : 'the server');
	}

	get isMaster() {
		return !this.follows;
	}

	get link() {
		if (!this.info || this.isMaster) {
			return null;
		}
		return this.info.master_link_status === 'up' ? 'up' : this.info.master_sync_in_progress ? 'syncing' : 'down';
	}

	get keys() {
		return this.info ? numbered(this.info, 'db').reduce((sum, [, db]) => sum + db.keys, 0) : 0;
	}

	get slotCount() {
		return this.slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
	}
}

export const address = (host, port) => (String(host).includes(':') ? `[${host}]:${port}` : `${host}:${port}`);

// Group finds the servers anew at each look, beginning with those that it knows.
export class Group {
	constructor(ctx) {
		this.ctx = ctx;
		this.hosts = new Set(['']);
		this.servers = [];
		this.isCluster = false;
		this.ranks = new Map(); // of masters: none changes its place or colour while slots move
	}

	// look returns the servers, masters first, each followed by its replicas.
	async look() {
		const answers = new Map();
		for (let unasked = [...this.hosts]; unasked.length > 0;) {
			const replies = await this.ctx.runEach([['INFO'], ['CLUSTER', 'NODES']], unasked);
			unasked.forEach((host, i) => answers.set(host, read(replies[i])));
			const named = [...answers].flatMap(([host, answer]) => neighbours(host, answer));
			unasked = [...new Set(named)].filter((host) => !answers.has(host));
		}
		if ([...answers.values()].every(({ info }) => !info)) {
			throw answers.get('').error;
		}
		const cluster = [...answers.values()].find(({ nodes }) => nodes.length > 0);
		this.isCluster = Boolean(cluster);
		this.servers = sorted(cluster ? members(cluster.nodes, answers) : this.followers(answers), this.ranks);
		for (const { host, isMaster } of this.servers) {
			if (isMaster && !this.ranks.has(host)) {
				this.ranks.set(host, this.ranks.size);
			}
		}
		this.hosts = new Set(['', ...this.servers.map(({ host }) => host)]);
		return this.servers;
	}

	// followers are a master with its replicas and theirs. Who is known by two addresses is one server, and who does
	// not answer stays where it was.
	followers(answers) {
		const servers = new Map();
		const names = new Map();
		for (const [host, { info }] of [...answers].sort(([a], [b]) => b.length - a.length)) {
			const id = info?.run_id ?? host;
			if (id && !servers.has(id)) {
				servers.set(id, new Server(host, info));
			}
			names.set(host, servers.get(id)?.host);
		}
		for (const server of servers.values()) {
			const follows = server.info ? server.follows : this.find(server.host)?.follows;
			server.follows = follows ? (names.get(follows) ?? follows) : '';
		}
		return withLag([...servers.values()], names);
	}

	find(host) {
		return this.servers.find((server) => server.host === host);
	}

	// member is a node of the cluster that answers, '' for the one that the console was started with.
	get member() {
		const found = this.servers.find(({ here, info }) => here && info) ?? this.servers.find(({ info }) => info);
		return found?.host ?? '';
	}

	replicas(master) {
		return this.servers.filter((server) => server.follows && server.follows === master.host);
	}
}

function read(replies) {
	if (replies instanceof Error || typeof replies[0] !== 'string') {
		return { error: replies instanceof Error ? replies : replies[0], info: null, nodes: [] };
	}
	const [info, nodes] = replies;
	return { info: parseInfo(info), nodes: typeof nodes === 'string' ? parseNodes(nodes) : [] };
}

// neighbours are the hosts that a server names: its master and its replicas, or its cluster.
function neighbours(host, { info, nodes }) {
	if (nodes.length > 0) {
		return nodes.filter((node) => node.host).map((node) => node.host);
	}
	if (!info) {
		return [];
	}
	const replicas = numbered(info, 'slave').map(([, replica]) => address(replica.ip, replica.port));
	return info.role === 'slave' ? [address(info.master_host, info.master_port), ...replicas] : replicas;
}

// parseNodes reads CLUSTER NODES: ID host:port@bus,name flags master ping pong epoch link slot slot ...
export function parseNodes(text) {
	const lines = text.split('\n').map((line) => line.split(' '));
	return lines
		.filter((fields) => fields.length >= 8)
		.map(([id, where, flags, master, , , , link, ...slots]) => {
			const [, host, port] = where.split('@')[0].match(/^(.*):(\d+)$/) ?? ['', '', ''];
			return {
				id,
				host: host && address(host.replace(/[[\]]/g, ''), port),
				flags: flags.split(','),
				master: master === '-' ? '' : master,
				connected: link === 'connected',
				slots: slots.filter((slot) => !slot.startsWith('[')).map(range),
				open: slots
					.filter((slot) => slot.includes('->-'))
					.map((slot) => slot.slice(1, -1).split('->-'))
					.map(([number, to]) => ({ slot: Number(number), to })),
				importing: slots
					.filter((slot) => slot.includes('-<-'))
					.map((slot) => Number(slot.slice(1).split('-')[0])),
			};
		});
}

function range(text) {
	const [first, last = first] = text.split('-').map(Number);
	return [first, last];
}

// members are the servers of a cluster, as one of its nodes sees them and as they see themselves.
function members(nodes, answers) {
	const here = nodes.find((node) => node.flags.includes('myself'));
	const named = nodes.filter((node) => node.host || node === here);
	const servers = named.map((node) => {
		const answer = answers.get(node.host) ?? {};
		const { info = null, nodes: view = [] } = node.host ? answer : answers.get('');
		const self = view.find((other) => other.flags.includes('myself')) ?? node;
		const server = new Server(node.host, info);
		const master = self.flags.includes('slave') && nodes.find(({ id }) => id === self.master);
		return Object.assign(server, {
			id: node.id,
			here: node === here && answers.get('').info !== null, // redis-console was started with this one
			flags: node.flags,
			slots: self.slots,
			open: self.open,
			importing: self.importing,
			follows: self.flags.includes('slave') ? (master?.host ?? '?') : '',
		});
	});
	return withLag(servers);
}

// withLag adds what masters know about their replicas. names are those of servers that are known by others, too.
function withLag(servers, names = new Map()) {
	for (const master of servers) {
		for (const [, seen] of master.info ? numbered(master.info, 'slave') : []) {
			const name = address(seen.ip, seen.port);
			const replica = servers.find(({ host }) => host === (names.get(name) ?? name));
			if (replica) {
				replica.lag = seen.lag;
				replica.behind = Math.max(0, master.info.master_repl_offset - seen.offset);
			}
		}
	}
	return servers;
}

function sorted(servers, ranks) {
	const rank = ({ host }) => ranks.get(host) ?? 1e6;
	const slot = ({ slots }) => slots[0]?.[0] ?? 1e6;
	const order = (a, b) => rank(a) - rank(b) || slot(a) - slot(b) || (a.host < b.host ? -1 : 1);
	const all = new Set();
	const add = (server) => {
		if (!all.has(server)) {
			all.add(server);
			servers
				.filter(({ follows }) => follows && follows === server.host)
				.sort(order)
				.forEach(add);
		}
	};
	servers
		.filter(({ follows }) => !follows)
		.sort(order)
		.forEach(add);
	servers.forEach(add); // whose master is unknown, or who follow each other
	return [...all];
}
