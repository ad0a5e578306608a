// How the server is, or all nodes of its cluster: charts of the last minutes, and what is wrong right now.

import { chart } from '../chart.js';
import { numbered, parseInfo } from '../info.js';
import { bytes, count, duration, h, plural, short, table } from '../ui.js';
import { findings, health } from './health.js';
import { Group } from './topology/group.js';
import { problems } from './topology/problems.js';

const period = 2000; // milliseconds between two looks
const kept = 300; // looks, which is ten minutes

// samples outlive the view, so that the charts are there when the visitor comes back: {time, infos}. infos has what
// INFO says by the names of the nodes, '' where there is one server.
const samples = [];

const sum = (infos, field) => infos.reduce((all, info) => all + (info[field] ?? 0), 0);

// growth is how much counters of INFO have grown in all nodes since the sample before.
function growth(now, before, ...fields) {
	let all = 0;
	for (const [name, info] of now.infos) {
		const old = before?.infos.get(name);
		const grown = old && fields.reduce((more, field) => more + info[field] - old[field], 0);
		all += Math.max(0, grown ?? 0); // a node that was started anew begins with 0
	}
	return all;
}

// rate is how fast counters of INFO grow, per second.
const rate =
	(...fields) =>
	(now, before) =>
		before?.infos.size ? growth(now, before, ...fields) / ((now.time - before.time) / 1000) : null;

function hitRate(now, before = { infos: new Map([...now.infos.keys()].map((name) => [name, nothingRead])) }) {
	const hits = growth(now, before, 'keyspace_hits');
	const all = hits + growth(now, before, 'keyspace_misses');
	return all > 0 ? (100 * hits) / all : null;
}

const nothingRead = { keyspace_hits: 0, keyspace_misses: 0 };

// behind is how many bytes of changes the slowest replica lacks, or a replica itself.
function behind(info) {
	if (info.role === 'slave') {
		return info.master_link_status === 'up'
			? Math.max(0, (info.slave_read_repl_offset ?? 0) - info.slave_repl_offset)
			: null;
	}
	const replicas = numbered(info, 'slave').map(([, r]) => info.master_repl_offset - r.offset);
	return replicas.length ? Math.max(0, ...replicas) : null;
}

function mostBehind({ infos }) {
	const known = [...infos.values()].map(behind).filter((bytes) => bytes !== null);
	return known.length ? Math.max(...known) : null;
}

const percent = (n) => (n < 99.95 ? n.toFixed(1) : '100') + ' %';

// charts have a value of a sample and the one before, and more is what to say to it.
const charts = [
	{ title: 'Commands per second', format: short, value: rate('total_commands_processed') },
	{
		title: 'Memory',
		format: bytes,
		value: ({ infos }) => sum([...infos.values()], 'used_memory'),
		more: (infos) => {
			const max = infos.every(({ maxmemory }) => maxmemory > 0) && sum(infos, 'maxmemory');
			return max ? { text: 'of ' + bytes(max), max } : { text: 'no limit' };
		},
	},
	{
		title: 'Clients',
		format: count,
		value: ({ infos }) => sum([...infos.values()], 'connected_clients'),
		more: (infos) => {
			const blocked = sum(infos, 'blocked_clients');
			return { text: blocked ? `${count(blocked)} blocked` : '' };
		},
	},
	{ title: 'Hit rate', format: percent, value: hitRate, more: () => ({ text: 'of reads', max: 100 }) },
	{
		title: 'Network',
		format: (n) => bytes(n) + '/s',
		value: rate('total_net_input_bytes', 'total_net_output_bytes'),
	},
	{ title: 'Replication lag', format: bytes, value: mostBehind, more: (infos) => ({ text: replication(infos) }) },
];

function replication(infos) {
	if (infos.length === 1 && infos[0].role === 'slave') {
		return `replica of ${infos[0].master_host}:${infos[0].master_port}`;
	}
	const replicas = sum(infos, 'connected_slaves');
	return replicas ? plural(replicas, 'replica') : 'no replicas';
}

const modeOf = (info) => info.redis_mode ?? info.server_mode; // the latter since Valkey 9

const version = (info) => (info.valkey_version ? 'Valkey ' + info.valkey_version : 'Redis ' + info.redis_version);

function facts(infos) {
	const [info] = infos;
	const saved = info.rdb_last_save_time ? duration(Date.now() / 1000 - info.rdb_last_save_time) + ' ago' : 'never';
	const replicas = infos.filter(({ role }) => role === 'slave').length;
	const modes = {
		standalone: replicas ? 'replica' : 'single server',
		cluster: `cluster: ${plural(infos.length - replicas, 'master')}, ${plural(replicas, 'replica')}`,
	};
	return [
		['Version', [...new Set(infos.map(version))].join(', ')],
		['Mode', modes[modeOf(info)] ?? modeOf(info)],
		['Up for', duration(Math.min(...infos.map((one) => one.uptime_in_seconds)))],
		['System', info.os],
		['When memory is full', info.maxmemory_policy],
		['Last save', saved],
		['Append-only file', info.aof_enabled ? 'on' : 'off'],
		['CPU', cpu()],
	];
}

function cpu() {
	const [before, now] = samples.slice(-2);
	return now ? percent(100 * rate('used_cpu_sys', 'used_cpu_user')(now, before)) + ' of a core' : '–';
}

// databases are [number, {keys, expires}] of all masters together.
function databases(infos) {
	const all = new Map();
	const masters = infos.filter(({ role }) => role === 'master');
	for (const [number, { keys, expires }] of (masters.length ? masters : infos).flatMap((i) => numbered(i, 'db'))) {
		const before = all.get(number) ?? { keys: 0, expires: 0 };
		all.set(number, { keys: before.keys + keys, expires: before.expires + expires });
	}
	return [...all];
}

// look returns the next sample. The nodes of a cluster are found through each other.
async function look(ctx, group) {
	if (!group.isCluster) {
		const [answer] = await ctx.runEach([['INFO']], ['']); // which waits for a server that hangs not for long
		const failed = [answer].flat().find((reply) => reply instanceof Error);
		if (failed) {
			throw failed;
		}
		const info = parseInfo(answer[0]);
		if (modeOf(info) !== 'cluster') {
			return { time: Date.now(), infos: new Map([['', info]]) };
		}
	}
	const servers = (await group.look()).filter(({ info }) => info);
	return { time: Date.now(), infos: new Map(servers.map(({ name, info }) => [name, info])) };
}

// wrong is what is wrong with the nodes, and between them.
function wrong(group, { infos }, before) {
	if (!group.isCluster) {
		return findings(infos.get(''), before?.infos.get(''));
	}
	const found = new Map(); // by text: several nodes may have the same problem
	for (const [name, info] of infos) {
		for (const one of findings(info, before?.infos.get(name), false)) {
			found.set(one.text, { ...one, names: [...(found.get(one.text)?.names ?? []), name] });
		}
	}
	const own = [...found.values()].map(({ names, text, ...rest }) => ({
		...rest,
		text: `${names.join(', ')}: ${text}`,
	}));
	return [...problems(group).filter(({ bad }) => bad), ...own];
}

// missing is the finding that there is no answer.
function missing(ctx, error) {
	const isConsole = error.status === 0;
	return {
		bad: true,
		text: isConsole ? error.message : `${ctx.app.session.server} does not answer.`,
		advice: isConsole ? 'Start it again, or look at the network.' : error.message,
	};
}

// open is the finding that the server wants no password.
const open = ({ app }) =>
	app.session.open
		? [
				{
					note: true,
					text: 'No password is needed.',
					advice: 'Whoever reaches the server may do what you may do here. Set requirepass, or make users.',
				},
			]
		: [];

const nodeColumns = [
	{ title: 'Node', cell: ({ name }) => name, order: ({ name }) => name },
	{ title: 'Commands/s', number: true, cell: ({ speed }) => short(speed), order: ({ speed }) => speed },
	{
		title: 'Memory',
		number: true,
		cell: ({ info }) => bytes(info.used_memory),
		order: ({ info }) => info.used_memory,
	},
	{
		title: 'Clients',
		number: true,
		cell: ({ info }) => count(info.connected_clients),
		order: ({ info }) => info.connected_clients,
	},
];

function nodes(now, before) {
	const one = (sample, name) => sample && { ...sample, infos: new Map([[name, sample.infos.get(name)]]) };
	const speed = rate('total_commands_processed');
	return [...now.infos].map(([name, info]) => ({ name, info, speed: speed(one(now, name), one(before, name)) ?? 0 }));
}

export default {
	name: 'overview',
	title: 'Overview',
	icon: 'pulse',
	needs: ['INFO'],

	mount(el, ctx) {
		const group = new Group(ctx);
		const state = health();
		const cards = charts.map((c) => ({ ...c, card: chart(c.title, c.format) }));
		const databaseTable = table(
			[
				{ title: 'Database', cell: ([number]) => number },
				{ title: 'Keys', number: true, cell: ([, db]) => count(db.keys), order: ([, db]) => db.keys },
				{
					title: 'With a time to live',
					number: true,
					cell: ([, db]) => count(db.expires),
					order: ([, db]) => db.expires,
				},
			],
			{ label: 'Databases', empty: 'No database has keys.' },
		);
		const nodeTable = table(nodeColumns, { label: 'Nodes' });
		const nodeCard = h('section.card', { hidden: true }, h('h2', 'Nodes'), nodeTable.el);
		const list = h('dl.facts');
		el.append(
			state.el,
			h(
				'div.charts',
				cards.map(({ card }) => card.el),
			),
			h(
				'div.columns',
				nodeCard,
				h('section.card', h('h2', 'Databases'), databaseTable.el),
				h('section.card', h('h2', 'Server'), list),
			),
		);

		// add draws the charts with one more sample, which has no infos if no server answers.
		function add(now) {
			samples.push(now);
			samples.splice(0, samples.length - kept);
			const infos = [...now.infos.values()];
			for (const { card, value, more } of cards) {
				card.show(
					samples.map((s, i) => [s.time, s.infos.size ? (value(s, samples[i - 1]) ?? null) : null]),
					infos.length ? more?.(infos) : undefined,
				);
			}
			el.querySelector('.columns').hidden = infos.length === 0; // what they say is not true any more
			return infos;
		}

		ctx.every(period, async () => {
			const before = samples.at(-1);
			let now;
			try {
				now = await look(ctx, group);
			} catch (error) {
				if (!ctx.signal.aborted) {
					add({ time: Date.now(), infos: new Map() });
					state.show([missing(ctx, error)]);
				}
				return;
			}
			const infos = add(now);
			state.show([...wrong(group, now, before), ...open(ctx)]);
			databaseTable.show(databases(infos));
			nodeCard.hidden = !group.isCluster;
			nodeTable.show(nodes(now, before));
			list.replaceChildren(...facts(infos).map(([name, value]) => h('div', h('dt', name), h('dd', value))));
		});
	},
};
