// What is wrong between the servers of a group, in plain words, and what to do about it.

import { bytes, duration, plural } from '../../ui.js';

// problems returns [{bad, text, advice}], those that cost data or refuse clients first. While the console changes the
// cluster itself, slots on their way are no problem.
export function problems(group, changing = false) {
	const found = [
		...group.servers.flatMap((server) => about(group, server)),
		...(group.isCluster ? slots(group, changing) : []),
	];
	return found.sort((a, b) => b.bad - a.bad);
}

function about(group, server) {
	const { name, info } = server;
	if (!info) {
		return [missing(group, server)];
	}
	const found = [];
	if (server.link === 'down') {
		const since = info.master_link_down_since_seconds;
		found.push({
			bad: true,
			text: `${name} has lost its master ${server.follows}${since > 0 ? ` ${duration(since)} ago` : ''}.`,
			advice: 'Look whether the master runs and can be reached from there, and whether masterauth is right.',
		});
	}
	if (server.link === 'syncing') {
		const left = info.master_sync_left_bytes;
		found.push({
			bad: false,
			text: `${name} copies all data of its master${left > 0 ? `: ${bytes(left)} are left` : ''}.`,
			advice: 'Until it is done it cannot take over. If that happens often, raise repl-backlog-size at the master.',
		});
	}
	if (server.link === 'up' && (server.behind > 1e6 || server.lag > 10)) {
		found.push({
			bad: false,
			text: `${name} is ${bytes(server.behind)} behind, last heard of ${duration(server.lag)} ago.`,
			advice: 'What it lacks is lost if its master fails now. Look at its load and at the network.',
		});
	}
	if (!server.isMaster && info.slave_read_only === 0) {
		found.push({
			bad: false,
			text: `Clients can write to the replica ${name}.`,
			advice: 'Nobody else gets what they write: set replica-read-only to yes.',
		});
	}
	return found;
}

function missing(group, server) {
	const text = `${server.name} does not answer.`;
	const replicas = group.replicas(server);
	if (server.slotCount > 0 && replicas.length === 0) {
		return {
			bad: true,
			text,
			advice:
				`Nobody serves its ${plural(server.slotCount, 'slot')}. Start it again: nobody else has its keys. ` +
				'If it is lost, “Fix” gives its slots to others, without their keys.',
		};
	}
	if (replicas.some(({ info }) => info)) {
		return {
			bad: true,
			text,
			advice: 'Start it again, or let a replica take over: “Fail over”.',
		};
	}
	return { bad: true, text, advice: 'Start it again, or look whether it can be reached from redis-console.' };
}

function slots(group, changing) {
	const found = [];
	const masters = group.servers.filter(({ isMaster }) => isMaster);
	const missing = 16384 - masters.reduce((sum, { slotCount }) => sum + slotCount, 0);
	if (missing > 0) {
		found.push({
			bad: true,
			text: `${plural(missing, 'slot')} ${missing === 1 ? 'has' : 'have'} no owner: their keys cannot be used.`,
			advice: '“Fix” gives them to masters that live.',
		});
	}
	const open = new Set(masters.flatMap((master) => [...master.open.map(({ slot }) => slot), ...master.importing]));
	if (open.size > 0 && !changing) {
		found.push({
			bad: false,
			text: `${plural(open.size, 'slot')} ${open.size === 1 ? 'is' : 'are'} on the way between two masters.`,
			advice: 'If nobody is moving slots right now, “Fix” ends what was broken off.',
		});
	}
	const alone = masters.filter(
		(master) => master.info && master.slotCount > 0 && group.replicas(master).length === 0,
	);
	if (alone.length > 0) {
		found.push({
			bad: false,
			text: `${alone.map(({ name }) => name).join(', ')} ${alone.length === 1 ? 'has' : 'have'} no replica.`,
			advice: 'When such a master fails, its part of the data is gone until it is back. Add a node that follows it.',
		});
	}
	const empty = masters.filter((master) => master.info && master.slotCount === 0);
	if (empty.length > 0) {
		found.push({
			bad: false,
			text: `${empty.map(({ name }) => name).join(', ')} ${empty.length === 1 ? 'has' : 'have'} no slots.`,
			advice: '“Rebalance” gives every master its share.',
		});
	}
	return found;
}
