// Discovery of the servers in a cluster or replication group, from their INFO and CLUSTER NODES.

import { numbered, parseInfo, replicaLag } from '../../info.js';

// Server is the state of one server at the last refresh.
//
//	host        host:port as the other servers report it; '' if none does
//	info        parsed INFO; null if the server did not respond
//	refusal     why the console may not connect to the server; '' if it may
//	masterHost  host of its master; '' for a master
//	lagBytes    replication lag in bytes; null if unknown
//	lag         seconds since the replica's last acknowledgment; null if unknown
//	link        state of a replica's link: up, syncing or down
//
// Cluster nodes also have id, flags, slots [[first, last], ...], open [{slot, to}] and importing [slot, ...].
export class Server {
	/**
	 * @param {string} host
	 * @param {{info?: any, error?: Outcome['error']}} answer
	 */
	constructor(host, { info = null, error }) {
		this.host = host;
		this.info = info;
		this.refusal = error?.status === 403 ? error.message : '';
		this.masterHost = masterOf(info);
		this.lagBytes = null;
		this.lag = null;
		this.slots = [];
		this.open = [];
		this.flags = [];
	}

	get name() {
		return this.host || (this.info ? `port ${this.info.tcp_port}` : 'the server');
	}

	// isDown reports whether the server is known not to respond.
	get isDown() {
		return !this.info && (!this.refusal || this.flags.includes('fail'));
	}

	get isMaster() {
		return !this.masterHost;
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

// masterOf returns the host of a server's master, or '' for a master and for a node of a Raft group without a leader.
// A master that hands over in a failover follows port 0 meanwhile, which is no server.
const masterOf = (info) =>
	info?.role === 'slave' && info.raft_leader !== '' && info.master_port !== 0
		? address(info.master_host, info.master_port)
		: '';

// Group is the set of servers. Each refresh discovers it again, starting from the known hosts.
export class Group {
	/** @param {Context} ctx */
	constructor(ctx) {
		this.ctx = ctx;
		this.hosts = new Set(['']);
		this.servers = [];
		this.isCluster = false;
		this.isDurable = false; // see shards.js
		this.shards = null; // likewise
		this.info = null; // of the configured server, or of its leader
		this.runIDs = new Map(); // by host; the last one that it has reported
	}

	// refresh queries the servers and returns them, each master followed by its replicas.
	async refresh() {
		const answers = new Map();
		for (let pending = [...this.hosts]; pending.length > 0;) {
			const replies = await this.ctx.runEach([['INFO'], ['CLUSTER', 'NODES']], pending);
			pending.forEach((host, i) => answers.set(host, parseReplies(replies[i])));
			const named = [...answers].flatMap(([, answer]) => neighbors(answer));
			pending = [...new Set(named)].filter((host) => !answers.has(host));
		}
		if ([...answers.values()].every(({ info }) => !info)) {
			throw answers.get('').error;
		}
		const cluster = [...answers.values()].find(({ nodes }) => nodes.length > 0);
		this.isCluster = Boolean(cluster);
		this.info = answers.get('').info;
		this.servers = sorted(cluster ? members(cluster.nodes, answers) : this.replicationServers(answers));
		this.hosts = new Set(['', ...this.servers.map(({ host }) => host)]);
		return this.servers;
	}

	// replicationServers builds the server list outside cluster mode. It merges addresses with the same run_id, and
	// keeps the last known master of an unresponsive server. A server has responded if any of its addresses has.
	replicationServers(answers) {
		const servers = new Map();
		const names = new Map();
		const infos = new Map();
		for (const [host, { info }] of answers) {
			if (info?.run_id) {
				this.runIDs.set(host, info.run_id);
				infos.set(info.run_id, info);
			}
		}
		for (const [host, answer] of [...answers].sort(([a], [b]) => b.length - a.length)) {
			const info = answer.info ?? infos.get(this.runIDs.get(host)) ?? null;
			const id = info?.run_id ?? host;
			if (id && !servers.has(id)) {
				servers.set(id, new Server(host, { ...answer, info }));
			}
			names.set(host, servers.get(id)?.host);
		}
		for (const server of servers.values()) {
			const masterHost = server.info ? server.masterHost : this.find(server.host)?.masterHost;
			server.masterHost = masterHost ? (names.get(masterHost) ?? masterHost) : '';
		}
		return withLag([...servers.values()], names);
	}

	find(host) {
		return this.servers.find((server) => server.host === host);
	}

	// liveNode is the host of a responding cluster node, preferably the configured one.
	get liveNode() {
		const found =
			this.servers.find(({ isConfigured: myself, info }) => myself && info) ??
			this.servers.find(({ info }) => info);
		return found?.host ?? '';
	}

	replicas(master) {
		return this.servers.filter((server) => server.masterHost && server.masterHost === master.host);
	}
}

/** @param {Outcome[]} outcomes */
function parseReplies([text, nodes]) {
	const info = text.error ? null : parseInfo(text.reply);
	// Without its nodes, a cluster would pass for a single server.
	const error = text.error ?? (info.cluster_enabled && !nodes.error?.isUnavailable ? nodes.error : undefined);
	return error ? { error, info: null, nodes: [] } : { info, nodes: parseNodes(nodes.reply ?? '') };
}

// neighbors returns the hosts that a server reports: its cluster nodes, or its master and replicas.
function neighbors({ info, nodes }) {
	if (nodes.length > 0) {
		return nodes.filter((node) => node.host).map((node) => node.host);
	}
	if (!info) {
		return [];
	}
	const replicas = numbered(info, 'slave').map(([, replica]) => address(replica.ip, replica.port));
	return masterOf(info) ? [masterOf(info), ...replicas] : replicas;
}

// parseNodes parses CLUSTER NODES: ID host:port@bus,name flags master ping pong epoch link slot slot ...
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

// members builds the server list of a cluster from one node's view, preferring each node's own report of itself.
function members(nodes, answers) {
	const myself = nodes.find((node) => node.flags.includes('myself'));
	const named = nodes.filter((node) => node.host || node === myself);
	const servers = named.map((node) => {
		const answer = answers.get(node.host) ?? {};
		const self = answer.nodes?.find((other) => other.flags.includes('myself')) ?? node;
		const server = new Server(node.host, answer);
		const master = self.flags.includes('slave') && nodes.find(({ id }) => id === self.master);
		return Object.assign(server, {
			id: node.id,
			isConfigured: node === myself && answers.get('').info !== null, // the node that redis-console was started with
			flags: node.flags,
			slots: self.slots,
			open: self.open,
			importing: self.importing,
			masterHost: self.flags.includes('slave') ? (master?.host ?? '?') : '',
		});
	});
	return withLag(servers);
}

// withLag adds the replication lag that each master reports. names maps alternative addresses to hosts.
export function withLag(servers, names = new Map()) {
	for (const master of servers) {
		for (const [, seen] of master.info ? numbered(master.info, 'slave') : []) {
			const name = address(seen.ip, seen.port);
			const replica = servers.find(({ host }) => host === (names.get(name) ?? name));
			if (replica) {
				replica.lag = seen.lag;
				replica.lagBytes = replicaLag(master.info, seen);
			}
		}
	}
	return servers;
}

// sorted orders the shards by their lowest address, which neither a failover nor a migration changes.
function sorted(servers) {
	const lowest = ({ host }) =>
		servers
			.filter((s) => s.host === host || s.masterHost === host)
			.map((s) => s.host)
			.sort()[0];
	const order = (a, b) => (lowest(a) < lowest(b) ? -1 : 1);
	const all = new Set();
	const add = (server) => {
		if (!all.has(server)) {
			all.add(server);
			servers
				.filter(({ masterHost }) => masterHost && masterHost === server.host)
				.sort(order)
				.forEach(add);
		}
	};
	servers
		.filter(({ masterHost }) => !masterHost)
		.sort(order)
		.forEach(add);
	servers.forEach(add); // replicas with an unknown master, or in a replication cycle
	return [...all];
}
