// The overview: health findings and charts of the last ten minutes, for one server or a whole cluster.

import { chart } from '../chart.js';
import { evictionPolicy, hasSaved, hasTier, numbered, productVersion, replicaLag, sinceSave } from '../info.js';
import { abbreviate, bytes, column, count, duration, facts, h, numberColumn, plural, table } from '../ui.js';
import { Deployment } from './topology/deployment.js';

const period = 2000; // milliseconds between samples
const maxAge = 600_000; // milliseconds for which a sample is kept
const maxPause = 15_000; // a longer time without samples, as while another view is open, is a gap in the charts

// samples outlives the view, so that the charts are restored when the user returns. A sample is {time, infos}; infos
// maps node names to parsed INFO, with the name '' for a standalone server.
const samples = [];

const sum = (infos, field) => infos.reduce((all, info) => all + (info[field] ?? 0), 0);

// growth returns the total increase of INFO counters across all nodes since the previous sample, or null if no node's
// counters can be compared. A failover, a restart and CONFIG RESETSTAT all reset them.
function growth(now, before, ...fields) {
	let all = null;
	for (const [name, info] of now.infos) {
		const old = before?.infos.get(name);
		if (old && old.run_id === info.run_id && fields.every((field) => info[field] >= old[field])) {
			all += fields.reduce((more, field) => more + (info[field] - old[field]), 0);
		}
	}
	return all;
}

// rate returns a function that computes the per-second rate of INFO counters, or null if it is unknown.
const rate =
	(...fields) =>
	(now, before) => {
		const grown = growth(now, before, ...fields);
		return grown === null ? null : grown / ((now.time - before.time) / 1000);
	};

function hitRate(now, before) {
	const all = growth(now, before, 'keyspace_hits', 'keyspace_misses');
	return all > 0 ? (100 * growth(now, before, 'keyspace_hits')) / all : null;
}

// maxLagBytes returns the lag of the slowest replica. Only its master knows it.
function maxLagBytes({ infos }) {
	const known = [...infos.values()]
		.flatMap((info) => numbered(info, 'slave').map(([, replica]) => replicaLag(info, replica)))
		.filter((lag) => lag !== null);
	return known.length ? Math.max(...known) : null;
}

const percent = (n) => (n < 99.95 ? n.toFixed(1) : '100') + ' %';

// A chart's value function takes the current and the previous sample. Its options function returns the options of show.
/** @type {{title: string, format(n: number): string, value(sample, previous): number, options?(infos): object}[]} */
const charts = [
	{ title: 'Commands per second', format: abbreviate, value: rate('total_commands_processed') },
	{
		title: 'Memory',
		format: bytes,
		value: ({ infos }) => sum([...infos.values()], 'used_memory'),
		options: (infos) => {
			const max = infos.every(({ maxmemory }) => maxmemory > 0) && sum(infos, 'maxmemory');
			return max ? { text: 'of ' + bytes(max), max } : { text: 'no limit' };
		},
	},
	{
		title: 'Clients',
		format: count,
		value: ({ infos }) => sum([...infos.values()], 'connected_clients'),
		options: (infos) => {
			const blocked = sum(infos, 'blocked_clients');
			return { text: blocked ? `${count(blocked)} blocked` : '' };
		},
	},
	{ title: 'Hit rate', format: percent, value: hitRate, options: () => ({ text: 'of reads', max: 100 }) },
	{
		title: 'Network',
		format: (n) => bytes(n) + '/s',
		value: rate('total_net_input_bytes', 'total_net_output_bytes'),
	},
	{ title: 'Replication lag', format: bytes, value: maxLagBytes, options: (infos) => ({ text: replication(infos) }) },
];

// tierCharts are added as soon as a node has a tier.
const tierCharts = [
	{
		title: 'Values on disk',
		format: bytes,
		value: ({ infos }) => sum([...infos.values()], 'tier_live_bytes'),
		options(infos) {
			const max = sum(infos, 'tier_capacity_bytes');
			return { text: 'of ' + bytes(max), max };
		},
	},
	{
		title: 'Hits from disk',
		format: percent,
		value(now, before) {
			const hits = growth(now, before, 'keyspace_hits');
			return hits > 0 ? (100 * growth(now, before, 'tier_cold_hits')) / hits : null;
		},
		options: () => ({ text: 'of all hits', max: 100 }),
	},
];

// followerLag replaces the chart of the replication lag in a Raft group.
const followerLag = {
	title: 'Follower lag',
	format: count,
	value({ infos }) {
		const lags = [...infos.values()].flatMap((info) => (info.raft_is_leader ? [info.raft_max_follower_lag] : []));
		return lags.length > 0 ? Math.max(...lags) : null;
	},
	options: () => ({ text: 'log entries' }),
};

function replication(infos) {
	if (infos.length === 1 && infos[0].role === 'slave') {
		return `replica of ${infos[0].master_host}:${infos[0].master_port}`;
	}
	const replicas = sum(infos, 'connected_slaves');
	return replicas ? plural(replicas, 'replica') : 'no replicas';
}

const modeOf = (info) => info.redis_mode ?? info.server_mode; // Valkey 9 uses server_mode

function serverFacts(infos, servers) {
	const [info] = infos;
	const distinct = (describe) => [...new Set(infos.map(describe))].join(', ');
	const replicas = servers.filter(({ isMaster }) => !isMaster).length;
	const modes = {
		standalone: info.role === 'slave' ? 'replica' : 'standalone',
		cluster: `cluster: ${plural(servers.length - replicas, 'master')}, ${plural(replicas, 'replica')}`,
	};
	const raftMode = info.raft_cluster
		? `durable cluster ${info.raft_cluster}: ${plural(info.raft_shards, 'shard')}`
		: `Raft group ${info.raft_group}, ${info.raft_leader ? 'led by ' + info.raft_leader : 'no leader'}`;
	return [
		['Version', distinct(productVersion)],
		['Mode', info.raft_group ? raftMode : (modes[modeOf(info)] ?? modeOf(info))],
		['Uptime', duration(Math.min(...infos.map((item) => item.uptime_in_seconds)))],
		['System', distinct(({ os }) => os)],
		['Eviction policy', distinct(evictionPolicy)],
		['Last save', lastSave(infos)],
		[
			'Append-only file',
			info.raft_group ? 'replaced by the Raft log' : distinct((item) => (item.aof_enabled ? 'on' : 'off')),
		],
		['CPU', cpu(1, 'used_cpu_sys', 'used_cpu_user')],
		...(sum(infos, 'compressed_values') > 0 ? compression(infos) : []),
		...(infos.some(hasTier) ? [['Cold keys', count(sum(infos, 'tier_cold_keys'))]] : []),
	];
}

function compression(infos) {
	const saved = bytes(Math.max(0, sum(infos, 'compression_saved_bytes')));
	return [
		['Compression saves', `${saved} on ${plural(sum(infos, 'compressed_values'), 'value')}`],
		['Compression costs', cpu(1000, 'compression_cpu_milliseconds', 'decompression_cpu_milliseconds')],
	];
}

// lastSave describes the oldest of the nodes' last saves.
function lastSave(infos) {
	const unsaved = infos.filter((info) => !hasSaved(info)).length;
	if (unsaved === 0) {
		return duration(Math.max(...infos.map(sinceSave))) + ' ago';
	}
	return 'none since the start' + (unsaved < infos.length ? ` on ${plural(unsaved, 'node')}` : '');
}

// cpu describes the load from counters of CPU time that have perSecond units in a second.
function cpu(perSecond, ...fields) {
	const units = rate(...fields)(samples.at(-1), samples.at(-2));
	return units === null ? '–' : ((100 * units) / perSecond).toFixed(1) + ' % of a core';
}

// databases returns [number, {keys, expires}], summed over all masters.
function databases(infos) {
	const all = new Map();
	const masters = infos.filter(({ role }) => role === 'master');
	for (const [number, { keys, expires }] of (masters.length ? masters : infos).flatMap((i) => numbered(i, 'db'))) {
		const before = all.get(number) ?? { keys: 0, expires: 0 };
		all.set(number, { keys: before.keys + keys, expires: before.expires + expires });
	}
	return [...all];
}

// sampleOf returns the INFO of the server, or of all nodes of its cluster.
function sampleOf({ isCluster, servers, info }) {
	const found = (isCluster ? servers : [{ name: '', info }]).filter(({ info }) => info);
	return { time: Date.now(), infos: new Map(found.map(({ name, info }) => [name, info])) };
}

const nodeColumns = [
	column('Node', ({ name }) => name),
	numberColumn('Commands/s', ({ speed }) => speed, abbreviate),
	numberColumn('Memory', ({ info }) => info.used_memory, bytes),
	numberColumn('Clients', ({ info }) => info.connected_clients),
];

const backupColumns = [
	{ title: 'Backup', cell: ({ name, ip }) => (name === '' ? ip : `${name} (${ip})`) },
	{ title: 'State', cell: ({ state }) => (state === 'online' ? 'following' : 'copying the data') },
	{
		title: 'Lag',
		number: true,
		cell: ({ state, lag, lag_bytes }) => (state === 'online' ? `${duration(lag)}, ${bytes(lag_bytes)}` : '–'),
		sortBy: ({ lag }) => lag,
	},
];

// backups returns the backups that are attached to any of the nodes.
const backups = ({ infos }) =>
	[...infos].flatMap(([node, info]) => numbered(info, 'backup').map(([, backup]) => ({ ...backup, node })));

function nodes(now, before) {
	const item = (sample, name) => sample && { ...sample, infos: new Map([[name, sample.infos.get(name)]]) };
	const speed = rate('total_commands_processed');
	return [...now.infos].map(([name, info]) => ({
		name,
		info,
		speed: speed(item(now, name), item(before, name)),
	}));
}

/** @type {View} */
export default {
	name: 'overview',
	title: 'Overview',
	icon: 'pulse',
	needs: ['INFO'],

	mount(el, ctx) {
		const deployment = new Deployment(ctx);
		const { group } = deployment;
		const shown = ctx.app.session.raft ? charts.with(-1, followerLag) : charts;
		const cards = [...shown, ...tierCharts].map((c) => ({ ...c, card: chart(c.title, c.format) }));
		const elements = cards.map(({ card }) => card.el);
		const grid = h('div.charts', elements.slice(0, shown.length));
		const databaseTable = table(
			[
				{ title: 'Database', cell: ([number]) => number },
				numberColumn('Keys', ([, db]) => db.keys),
				numberColumn('Keys with TTL', ([, db]) => db.expires),
			],
			{ label: 'Databases', empty: 'All databases are empty.' },
		);
		const nodeTable = table(nodeColumns, { label: 'Nodes' });
		const nodeCard = h('section.card', { hidden: true }, h('h2', 'Nodes'), nodeTable.el);
		const nodeOfBackup = { title: 'Node', cell: ({ node }) => node || 'this server', sortBy: ({ node }) => node };
		const backupTable = table([...backupColumns, nodeOfBackup], { label: 'Backups' });
		const backupCard = h('section.card', { hidden: true }, h('h2', 'Backups'), backupTable.el);
		const list = h('div');
		el.append(
			deployment.el,
			grid,
			h(
				'div.columns',
				nodeCard,
				h('section.card', h('h2', 'Databases'), databaseTable.el),
				h('section.card', h('h2', 'Server'), list),
				backupCard,
			),
		);

		// add appends a sample and redraws the charts. The sample has no infos if no server responded.
		function add(now) {
			if (now.time - samples.at(-1)?.time > maxPause) {
				samples.push({ time: samples.at(-1).time, infos: new Map() });
			}
			samples.push(now);
			while (now.time - samples[0].time > maxAge) {
				samples.shift();
			}
			const infos = [...now.infos.values()];
			if (infos.some(hasTier)) {
				grid.append(...elements.slice(grid.children.length));
			}
			for (const { card, value, options: more } of cards) {
				card.show(
					samples.map((s, i) => [s.time, s.infos.size ? (value(s, samples[i - 1]) ?? null) : null]),
					infos.length ? more?.(infos) : undefined,
				);
			}
			el.querySelector('.columns').toggleAttribute('hidden', infos.length === 0); // hide stale data
			return infos;
		}

		ctx.every(period, async () => {
			await deployment.refresh().catch((error) => {
				if (!ctx.signal.aborted) {
					add({ time: Date.now(), infos: new Map() });
				}
				throw error;
			});
			const now = sampleOf(group);
			const infos = add(now);
			const before = samples.at(-2);
			if (infos.length === 0) {
				throw new Error(`${ctx.app.session.server} is not responding.`);
			}
			databaseTable.show(databases(infos));
			nodeCard.hidden = !group.isCluster;
			nodeTable.show(nodes(now, before));
			const attached = backups(now);
			backupCard.hidden = attached.length === 0;
			backupTable.show(attached);
			list.replaceChildren(facts(Object.fromEntries(serverFacts(infos, group.servers))));
		});
	},
};
