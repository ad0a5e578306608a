// Changing who follows whom, where no cluster and no Sentinels do it.

import { bytes, dialog, field, h, plural } from '../../ui.js';
import { address } from './group.js';

// steps is a plan in words.
export const steps = (...texts) =>
	h(
		'ol.steps',
		texts.flat().map((text) => h('li', text)),
	);

// choose is a list of servers to choose from.
export const choose = (label, name, servers, describe = (server) => server.name, changed) =>
	field(
		label,
		{},
		h(
			'select',
			{ name, onchange: changed },
			servers.map((server) => h('option', { value: server.host }, describe(server))),
		),
	);

const split = (host) => [
	host.slice(0, host.lastIndexOf(':')).replace(/[[\]]/g, ''),
	host.slice(host.lastIndexOf(':') + 1),
];

// behindText tells how far a replica is, for a list to choose from.
export const behindText = (server) =>
	server.name +
	(server.behind === null ? '' : ` · ${server.behind ? bytes(server.behind) + ' behind' : 'up to date'}`);

// canFailOver are the replicas that can take over from the top master.
export const candidates = (group) =>
	group.servers
		.filter((server) => server.link === 'up' && group.find(server.follows)?.isMaster)
		.sort((a, b) => a.behind - b.behind);

// failOver lets a replica and its master change places: FAILOVER of Redis 6.2.
export async function failOver(ctx, group, work) {
	const replicas = candidates(group);
	const master = group.find(replicas[0].follows);
	const plan = h('div');
	const tell = (host) => {
		const replica = group.find(host);
		plan.replaceChildren(
			steps(
				`${master.name} lets clients wait with writes, for 10 seconds at most.`,
				`${replica.name} gets what it lacks: ${replica.behind ? bytes(replica.behind) : 'nothing right now'}.`,
				`${replica.name} becomes the master, and ${master.name} follows it. Nothing is lost.`,
			),
		);
	};
	tell(replicas[0].host);
	const chosen = await dialog(
		'Fail over',
		[choose('New master', 'to', replicas, behindText, (event) => tell(event.target.value)), plan],
		{ action: 'Fail over' },
	);
	if (!chosen) {
		return;
	}
	await ctx.try(async () => {
		const [reply] = await ctx.runAll([['FAILOVER', 'TO', ...split(chosen.to), 'TIMEOUT', 10000]], {
			node: master.host,
		});
		if (reply instanceof Error) {
			throw reply;
		}
		work.watch(failOverCheck(ctx, group, work, master.host, chosen.to));
	});
}

const states = {
	'waiting-for-sync': 'Writes wait until the replica has everything.',
	'failover-in-progress': 'The replica is taking over.',
};

function failOverCheck(ctx, group, work, from, to) {
	const title = `${to} takes over from ${from}`;
	const abort = () => ctx.try(() => ctx.runAll([['FAILOVER', 'ABORT']], { node: from }));
	const begun = Date.now();
	return () => {
		const old = group.find(from)?.info;
		if (group.find(to)?.info?.role === 'master' && old?.role === 'slave') {
			return work.end(title, `Done: ${to} is the master.`);
		}
		if (!old) {
			return work.end(
				title,
				group.find(to)?.info?.role === 'master'
					? `Done: ${to} is the master. ${from} does not answer.`
					: `${from} does not answer any more. Make ${to} a master with “Change who follows whom”.`,
			);
		}
		const state = old.master_failover_state;
		if (state === 'no-failover' && old.role === 'master' && Date.now() - begun > 1000) {
			return work.end(
				title,
				`${from} is still the master: the replica was not ready in time, or somebody has stopped it.`,
			);
		}
		work.show({ stage: 'fail over', title, text: states[state] ?? 'It begins.', buttons: () => [['Stop', abort]] });
		return false;
	};
}

// follow gives a server another master, or none: REPLICAOF.
export async function follow(ctx, group, work) {
	const servers = group.servers.toSorted((a, b) => a.isMaster - b.isMaster); // a replica is what one mostly means
	const server = choose('Server', 'server', servers, undefined, () => showMasters());
	const master = h('select', { name: 'master', onchange: () => showPlan() });
	const other = field('Address of the master', { name: 'other', placeholder: 'host:port', pattern: '.+:\\d+' });
	const plan = h('div');
	const at = () => group.find(server.querySelector('select').value);
	const showPlan = () => {
		other.hidden = master.value !== 'other';
		other.querySelector('input').required = !other.hidden;
		plan.replaceChildren(steps(planOf(group, at(), master.value)));
	};
	const showMasters = () => {
		master.replaceChildren(...mastersFor(group, at()).map(([value, text]) => h('option', { value }, text)));
		showPlan();
	};
	showMasters();
	const chosen = await dialog('Change who follows whom', [server, field('follows', {}, master), other, plan], {
		action: 'Do it',
		danger: true,
	});
	if (!chosen) {
		return;
	}
	const to = chosen.master === 'other' ? chosen.other : chosen.master;
	await ctx.try(async () => {
		const args = to === 'none' ? ['NO', 'ONE'] : split(to);
		const [reply] = await ctx.runAll([['REPLICAOF', ...args]], { node: chosen.server });
		if (reply instanceof Error) {
			throw reply;
		}
		work.watch(syncCheck(group, work, chosen.server, to === 'none' ? '' : address(...split(to))));
	});
}

// mastersFor are whom a server could follow: nobody, others that do not follow it themselves, or a server from outside.
function mastersFor(group, at) {
	const below = new Set([at]);
	for (const server of below) {
		group.replicas(server).forEach((replica) => below.add(replica)); // a set that grows is walked to its end
	}
	const possible = group.servers.filter((server) => !below.has(server) && server.host !== at.follows);
	return [
		...(at.follows ? [['none', 'nobody: it becomes a master']] : []),
		...possible.map(({ host, name }) => [host, name]),
		['other', 'another server'],
	];
}

function planOf(group, at, choice) {
	const master = group.find(choice); // undefined if it is none of these
	const replicas = group.replicas(at);
	const along = replicas.length > 0 && `${plural(replicas.length, 'replica')} of ${at.name} will have the same data.`;
	if (choice === 'none') {
		return [
			`${at.name} no longer follows ${at.follows} and keeps its ${plural(at.keys, 'key')}.`,
			'Clients can write to it: from now on there are two masters with different data.',
		];
	}
	const name = master?.name ?? 'the other server';
	return [
		`${at.name} refuses writes and asks ${name} for its data.`,
		`If ${name} does not have the same history, all ${plural(at.keys, 'key')} of ${at.name} are replaced by ` +
			(master ? `the ${plural(master.keys, 'key')} there.` : 'what is there.'),
		along,
	].filter(Boolean);
}

function syncCheck(group, work, host, master) {
	const title = master ? `${host} follows ${master}` : `${host} becomes a master`;
	return () => {
		const { info, link } = group.find(host) ?? {};
		const follows = info?.role === 'slave' ? address(info.master_host, info.master_port) : '';
		if (info && follows === master && link !== 'down' && link !== 'syncing') {
			return work.end(title, 'Done.');
		}
		const { master_sync_total_bytes: total, master_sync_left_bytes: left = 0 } = info ?? {};
		work.show({
			stage: 'follow',
			title,
			text: link === 'syncing' ? `It copies all data: ${bytes(left)} are left.` : 'It connects to its master.',
			progress: total > 0 ? 1 - left / total : null,
			buttons: () => [['Hide', () => work.hide()]],
		});
		return false;
	};
}
