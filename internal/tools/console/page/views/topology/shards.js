// The shards of a durable cluster, which are Raft groups: their discovery, health checks and table.

import { count, h, plural } from '../../ui.js';
import { valueCell } from '../values/viewer.js';
import { Group } from './group.js';

// DurableCluster gives each server the name of its shard, and lists the shards:
//
//	name, nodes
//	leader   undefined if the console reaches none
//	info     INFO of the leader, or else of another node; null if no node responds
//	problem  from RAFT STATUS of the same node
export class DurableCluster extends Group {
	isDurable = true;
	shards = [];
	shardNames = new Map(); // by host; remembered, because a node that is down does not tell it

	async refresh() {
		const servers = await super.refresh();
		for (const { host, info } of servers.filter(({ info }) => info)) {
			this.shardNames.set(host, info.raft_group);
		}
		const topOf = ({ host, masterHost }) => masterHost || host;
		for (const server of servers) {
			const peers = servers.filter((other) => topOf(other) === topOf(server));
			const names = [server, ...peers].map(({ host }) => this.shardNames.get(host));
			server.shard = names.find(Boolean) ?? topOf(server);
		}
		const names = [...new Set(servers.map(({ shard }) => shard))].sort();
		this.shards = await Promise.all(names.map((name) => this.describeShard(name, servers)));
		return servers;
	}

	async describeShard(name, servers) {
		const nodes = servers.filter(({ shard }) => shard === name);
		const leader = nodes.find(({ info }) => info?.raft_is_leader);
		const { host, info } = leader ?? nodes.find(({ info }) => info) ?? nodes[0];
		let problem = '';
		if (info && this.ctx.may('RAFT STATUS')) {
			const [[{ reply }]] = await this.ctx.runEach([['RAFT', 'STATUS']], [host]);
			problem = reply?.get('problem') ?? '';
		}
		return { name, nodes, leader, info, problem };
	}

	// problems returns [{bad, text, advice}].
	problems() {
		return this.shards.flatMap(shardProblems);
	}
}

// isUnknown reports whether a shard may have a leader that the console may not connect to.
const isUnknown = (nodes) => nodes.some(({ info, isDown }) => !info && !isDown);

function shardProblems({ name, nodes, leader, info, problem }) {
	const silent = nodes.filter(({ isDown }) => isDown).map(({ name }) => name);
	const restart = silent.length > 0 ? `Restart ${silent.join(', ')}, or check the network.` : '';
	const reported = problem && problem[0].toUpperCase() + problem.slice(1) + '.';
	if (!leader && isUnknown(nodes)) {
		return [];
	}
	if (!leader) {
		const text = `Shard ${name} ${info ? 'has no leader that responds' : 'is not responding'}.`;
		return [{ bad: true, text, advice: `${reported} ${restart}` }];
	}
	if (reported || restart) {
		const bad = info.raft_shard_fenced > 0 || info.raft_slots_missed > 0;
		return [{ bad, text: `Shard ${name}:`, advice: reported || restart }];
	}
	const advice = '“Rebalance” distributes the slots evenly.';
	return info.raft_slots > 0 ? [] : [{ bad: false, text: `Shard ${name} has no slots.`, advice }];
}

// describeNode returns a one-line summary of a node.
export function describeNode({ shard, info, keys }) {
	const role = info?.raft_is_leader ? `leader · ${plural(keys, 'key')}` : (info?.raft_role ?? 'not responding');
	return `${shard} · ${role}`;
}

// rangesCell renders slots, [[first, last], ...].
export const rangesCell = (slots) => valueCell(slots.map((range) => [...new Set(range)].join('–')).join(', '));

export const shardColumns = [
	{ title: 'Shard', cell: ({ name }) => name },
	{
		title: 'State',
		cell: ({ leader, nodes }) =>
			leader?.info.raft_shard_state ?? (isUnknown(nodes) ? 'unknown' : h('span.bad', 'down')),
	},
	{ title: 'Leader', cell: ({ leader }) => leader?.name ?? 'none' },
	{ title: 'Nodes', cell: ({ nodes }) => `${nodes.filter(({ info }) => info).length} of ${nodes.length}` },
	{ title: 'Slots', number: true, cell: ({ info, nodes }) => count(info?.raft_slots ?? nodes[0].slotCount) },
	{ title: 'Keys', number: true, cell: ({ leader }) => (leader ? count(leader.keys) : '') },
	{ title: 'Slot ranges', cell: ({ nodes }) => rangesCell(nodes.flatMap(({ slots }) => slots)) },
];
