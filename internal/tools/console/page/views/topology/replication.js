// Failover and REPLICAOF for servers without cluster mode or Sentinel.

import { bytes, dialog, field, h, plural, select } from '../../ui.js';
import { address } from './group.js';

// steps renders a plan as a numbered list.
export const steps = (...texts) =>
	h(
		'ol.steps',
		texts.flat().map((text) => h('li', text)),
	);

// serverSelect returns a labeled drop-down list of servers.
export function serverSelect(label, name, servers, describe = (server) => server.name, onchange) {
	const options = servers.map((server) => [server.host, describe(server)]);
	return field(label, {}, select({ name, onchange }, options));
}

// selectWithPlan returns a serverSelect, followed by the steps that planFor returns for the selected server.
export function selectWithPlan(label, name, servers, describe, planFor) {
	const plan = h('div', steps(planFor(servers[0])));
	const changed = ({ target }) => plan.replaceChildren(steps(planFor(servers[target.selectedIndex])));
	return [serverSelect(label, name, servers, describe, changed), plan];
}

const split = (host) => [
	host.slice(0, host.lastIndexOf(':')).replace(/[[\]]/g, ''),
	host.slice(host.lastIndexOf(':') + 1),
];

// nameWithLag returns a replica's name and its replication lag.
export const nameWithLag = (server) =>
	server.name +
	(server.lagBytes === null ? '' : ` · ${server.lagBytes ? bytes(server.lagBytes) + ' behind' : 'up to date'}`);

// candidates returns the connected direct replicas of the master, least lagging first.
export const candidates = (group) =>
	group.servers
		.filter((server) => server.link === 'up' && group.find(server.masterHost)?.isMaster)
		.sort((a, b) => (a.lagBytes ?? Number.MAX_VALUE) - (b.lagBytes ?? Number.MAX_VALUE));

// failOver swaps the roles of the master and a replica with FAILOVER (Redis 6.2).
/** @param {Context} ctx */
export async function failOver(ctx, group, operation) {
	const replicas = candidates(group);
	const master = group.find(replicas[0].masterHost);
	const body = selectWithPlan('New master', 'to', replicas, nameWithLag, ({ name, lagBytes }) => [
		`${master.name} pauses writes for at most 10 seconds.`,
		`${name} catches up${lagBytes ? ` (currently ${bytes(lagBytes)} behind)` : ''}.`,
		`${name} becomes the master, and ${master.name} becomes its replica. No data is lost.`,
	]);
	const chosen = await dialog('Fail over', body, { action: 'Fail over' });
	if (!chosen) {
		return;
	}
	await ctx.forNode(master.host).run('FAILOVER', 'TO', ...split(chosen.to), 'TIMEOUT', 10000);
	operation.watch(failOverCheck(ctx, group, operation, master.host, chosen.to));
}

export const isPromoted = (group, host) => group.find(host)?.info?.role === 'master';

// endFailover shows that host has become the master.
export const endFailover = (operation, title, group, host) =>
	operation.endWithNew(title, 'master', host, () => isPromoted(group, host));

const states = {
	'waiting-for-sync': 'Writes are paused until the replica has caught up.',
	'failover-in-progress': 'The replica is taking over.',
};

/** @param {Context} ctx */
function failOverCheck(ctx, group, operation, from, to) {
	const title = `${to} takes over from ${from}`;
	const abort = () => ctx.forNode(from).run('FAILOVER', 'ABORT');
	return () => {
		const old = group.find(from)?.info;
		if (isPromoted(group, to) && old?.role !== 'master') {
			return endFailover(operation, title, group, to);
		}
		if (!old) {
			return operation.end(title, `${from} stopped responding. Promote ${to} with “Change master”.`);
		}
		const state = old.master_failover_state;
		if (state === 'no-failover' && old.role === 'master') {
			return operation.end(title, `${from} is still the master: the failover timed out or was aborted.`);
		}
		operation.show({
			stage: 'fail over',
			title,
			text: states[state] ?? 'Starting.',
			buttons: () => [['Stop', abort]],
		});
		return false;
	};
}

// changeMaster runs REPLICAOF to give a server a new master or to promote it.
/** @param {Context} ctx */
export async function changeMaster(ctx, group, operation) {
	const servers = group.servers.toSorted((a, b) => a.isMaster - b.isMaster); // replicas first, as the likelier choice
	const server = serverSelect('Server', 'server', servers, undefined, () => showMasters());
	const master = h('select', { name: 'master', onchange: () => showPlan() });
	const other = field('Address of the master', { name: 'other', placeholder: 'host:port', pattern: '.+:\\d+' });
	const plan = h('div');
	const subject = () => group.find(server.querySelector('select').value);
	const showPlan = () => {
		other.hidden = master.value !== 'other';
		other.querySelector('input').required = !other.hidden;
		plan.replaceChildren(steps(planOf(group, subject(), master.value)));
	};
	const showMasters = () => {
		master.replaceChildren(...mastersFor(group, subject()).map(([value, text]) => h('option', { value }, text)));
		showPlan();
	};
	showMasters();
	const chosen = await dialog('Change master', [server, field('New master', {}, master), other, plan], {
		action: 'Apply',
		danger: true,
	});
	if (!chosen) {
		return;
	}
	const to = chosen.master === 'other' ? chosen.other : chosen.master;
	await ctx.forNode(chosen.server).run('REPLICAOF', ...(to === 'none' ? ['NO', 'ONE'] : split(to)));
	operation.watch(syncCheck(group, operation, chosen.server, to === 'none' ? '' : address(...split(to))));
}

// mastersFor returns the options for a server's new master: none, any server that is not one of its direct or indirect
// replicas, or another address.
function mastersFor(group, subject) {
	const descendants = new Set([subject]);
	for (const server of descendants) {
		group.replicas(server).forEach((replica) => descendants.add(replica)); // the loop also visits added elements
	}
	const possible = group.servers.filter((server) => !descendants.has(server) && server.host !== subject.masterHost);
	return [
		...(subject.masterHost ? [['none', 'none (promote to master)']] : []),
		...possible.map(({ host, name }) => [host, name]),
		['other', 'another server'],
	];
}

function planOf(group, subject, choice) {
	const master = group.find(choice); // undefined unless choice is a server of the group
	const replicas = group.replicas(subject);
	const replicaNote =
		replicas.length > 0 && `${plural(replicas.length, 'replica')} of ${subject.name} will have the same data.`;
	if (choice === 'none') {
		return [
			`${subject.name} stops replicating from ${subject.masterHost} and keeps its ${plural(subject.keys, 'key')}.`,
			'It accepts writes, so there will be two masters whose data diverges.',
		];
	}
	const name = master?.name ?? 'the other server';
	return [
		`${subject.name} becomes read-only and synchronizes with ${name}.`,
		`If ${name} has a different replication history, all ${plural(subject.keys, 'key')} of ${subject.name} are replaced by ` +
			(master ? `the ${plural(master.keys, 'key')} there.` : 'its data.'),
		replicaNote,
	].filter(Boolean);
}

function syncCheck(group, operation, host, master) {
	const title = master ? `${host} replicates ${master}` : `${host} becomes a master`;
	return () => {
		const { info, link } = group.find(host) ?? {};
		const follows = info?.role === 'slave' ? address(info.master_host, info.master_port) : '';
		if (info && follows === master && link !== 'down' && link !== 'syncing') {
			return operation.end(title, 'Done.');
		}
		const { master_sync_total_bytes: total, master_sync_left_bytes: left = 0 } = info ?? {};
		operation.show({
			stage: 'follow',
			title,
			text: link === 'syncing' ? `Full sync in progress: ${bytes(left)} left.` : 'Connecting to the master.',
			progress: total > 0 ? 1 - left / total : null,
			buttons: () => [['Hide', () => operation.hide()]],
		});
		return false;
	};
}
