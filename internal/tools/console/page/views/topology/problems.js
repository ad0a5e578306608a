// Health checks for replication and slot coverage, with advice.

import { bytes, duration, plural } from '../../ui.js';

// problems returns [{bad, text, advice}]. If changing is set, a cluster job is running and open slots are expected.
export function problems(group, changing) {
	const found = group.problems?.() ?? [
		...group.servers.flatMap((server) => serverProblems(group, server)),
		...(group.isCluster ? slotProblems(group, changing) : []),
	];
	const unknown = group.servers.filter(({ refusal }) => refusal);
	const text = `The console may not connect to ${unknown.map(({ name }) => name).join(', ')}.`;
	const advice = `Their state is unknown, and the figures leave them out: ${unknown[0]?.refusal}.`;
	return unknown.length > 0 ? [...found, { text, advice }] : found;
}

// serverProblems returns the problems of one master or replica.
export function serverProblems(group, server) {
	const { name, info } = server;
	if (!info) {
		return server.isDown ? [unreachable(group, server)] : [];
	}
	const found = [];
	if (server.link === 'down') {
		const since = info.master_link_down_since_seconds;
		found.push({
			bad: true,
			text: `${name} lost the connection to its master ${server.masterHost}${since > 0 ? ` ${duration(since)} ago` : ''}.`,
			advice: 'Check that the master is running and reachable, and that masterauth is correct.',
		});
	}
	if (server.link === 'syncing') {
		const left = info.master_sync_left_bytes;
		found.push({
			bad: false,
			text: `${name} is running a full sync${left > 0 ? `: ${bytes(left)} left` : ''}.`,
			advice: 'It cannot be promoted until then. If this happens often, raise repl-backlog-size on the master.',
		});
	}
	if (server.link === 'up' && (server.lagBytes > 1e6 || server.lag > 10)) {
		found.push({
			bad: false,
			text: `${name} is ${server.lagBytes ? bytes(server.lagBytes) + ' behind' : 'silent'}; its last acknowledgment was ${duration(server.lag)} ago.`,
			advice: 'Unreplicated writes are lost if the master fails now. Check its load and the network.',
		});
	}
	if (!server.isMaster && info.slave_read_only === 0) {
		found.push({
			bad: false,
			text: `Clients can write to the replica ${name}.`,
			advice: 'Those writes are not replicated. Set replica-read-only to yes.',
		});
	}
	return found;
}

function unreachable(group, server) {
	const text = `${server.name} is not responding.`;
	const hasSuccessor = group.replicas(server).some(({ info }) => info);
	if (server.slotCount > 0 && !hasSuccessor) {
		return {
			bad: true,
			text,
			advice:
				`Its ${plural(server.slotCount, 'slot')} cannot be served, and it has no replica that responds. ` +
				'By default, the whole cluster is then down. Restart it. ' +
				'If it is permanently lost, “Fix” reassigns its slots, without their keys.',
		};
	}
	if (hasSuccessor) {
		return { bad: true, text, advice: 'Restart it, or promote a replica.' };
	}
	return { bad: true, text, advice: 'Restart it, or check that redis-console can reach it.' };
}

function slotProblems(group, changing) {
	const found = [];
	const masters = group.servers.filter(({ isMaster }) => isMaster);
	const missing = 16384 - masters.reduce((sum, { slotCount }) => sum + slotCount, 0);
	if (missing > 0) {
		found.push({
			bad: true,
			text: `${plural(missing, 'slot')} ${missing === 1 ? 'has' : 'have'} no owner, so the keys there are unavailable.`,
			advice: '“Fix” assigns them to reachable masters.',
		});
	}
	const open = new Set(masters.flatMap((master) => [...master.open.map(({ slot }) => slot), ...master.importing]));
	if (open.size > 0 && !changing) {
		found.push({
			bad: false,
			text: `${plural(open.size, 'slot')} ${open.size === 1 ? 'is' : 'are'} open for migration.`,
			advice: 'If no migration is running, use “Fix” to complete the interrupted migration.',
		});
	}
	const withoutReplica = masters.filter(
		(master) => master.info && master.slotCount > 0 && group.replicas(master).length === 0,
	);
	if (withoutReplica.length > 0) {
		found.push({
			bad: false,
			text: `${withoutReplica.map(({ name }) => name).join(', ')} ${withoutReplica.length === 1 ? 'has' : 'have'} no replica.`,
			advice: 'If a master without a replica fails, its data is unavailable until it returns. Add a replica.',
		});
	}
	const empty = masters.filter((master) => master.info && master.slotCount === 0);
	if (empty.length > 0) {
		found.push({
			bad: false,
			text: `${empty.map(({ name }) => name).join(', ')} ${empty.length === 1 ? 'has' : 'have'} no slots.`,
			advice: '“Rebalance” distributes the slots evenly.',
		});
	}
	return found;
}
