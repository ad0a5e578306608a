// What is wrong with a server right now, in plain words, and what to do about it.

import { bytes, count, duration, h } from '../ui.js';
import { isVermilion, numbered } from '../info.js';

// rules look at INFO, and at what it said before (null at first), and return nothing or [what is wrong, what to do].
// Those that are bad cost data or refuse clients; the others are worth a look, and notes are for the day when something
// happens. Those about links are not needed where the servers at both ends are looked at.
const rules = [
	{
		bad: true,
		find: (i) => i.loading === 1 && ['The server is loading its data.', 'Clients get errors until it is done.'],
	},
	{
		bad: true,
		find: (i) =>
			i.cluster_state === 'fail' && [
				'The cluster does not serve all slots.',
				'Start the masters that are missing, or let replicas take over.',
			],
	},
	{
		bad: true,
		link: true,
		find: (i) =>
			i.master_link_status === 'down' && [
				`This replica has lost its master ${i.master_host}:${i.master_port}.`,
				'Look whether the master runs and can be reached from here, and whether masterauth is right.',
			],
	},
	{
		bad: true,
		find: (i) =>
			i.rdb_last_bgsave_status === 'err' && [
				'The last save to disk has failed.',
				'Look into the log: the disk may be full, or the directory not writable. Writes may be refused until a save succeeds.',
			],
	},
	{
		bad: true,
		find: (i) =>
			i.aof_last_write_status === 'err' && [
				'The append-only file cannot be written.',
				'Make room on the disk; writes are refused meanwhile.',
			],
	},
	{
		bad: true,
		find: (i) =>
			i.maxmemory > 0 &&
			i.maxmemory_policy === 'noeviction' &&
			i.used_memory > 0.9 * i.maxmemory && [
				`${bytes(i.used_memory)} of ${bytes(i.maxmemory)} are in use, and nothing may be evicted.`,
				'When it is full, writes are refused: raise maxmemory, delete keys, or choose a maxmemory-policy.',
			],
	},
	{
		bad: true,
		find: (i, p) =>
			p &&
			i.rejected_connections > p.rejected_connections && [
				'Clients are turned away: there are as many as maxclients allows.',
				'Look for clients that do not close their connections, or raise maxclients.',
			],
	},
	{
		find: (i, p) =>
			p &&
			i.evicted_keys > p.evicted_keys && [
				`${count(i.evicted_keys - p.evicted_keys)} keys were evicted just now, because memory is full.`,
				'For a cache that is normal. If hits become fewer, raise maxmemory.',
			],
	},
	{
		find: (i) =>
			i.mem_fragmentation_ratio > 1.5 &&
			i.used_memory > 100e6 && [
				`The process takes ${i.mem_fragmentation_ratio} times the memory of its data.`,
				isVermilion(i)
					? 'It gives what it does not need back to the system by itself, little by little.'
					: 'CONFIG SET activedefrag yes gives memory back to the system.',
			],
	},
	{
		find: (i) =>
			i.used_memory > 100e6 &&
			i.mem_fragmentation_ratio < 0.9 && [
				'A part of the data seems to be swapped out.',
				'Replies become slow: the machine needs more memory, or the server less.',
			],
	},
	{
		link: true,
		find: (i) =>
			i.role === 'master' &&
			laggards(i).length > 0 && [
				`Replicas are behind: ${laggards(i).join(', ')}.`,
				'Look at their load and at the network between them and this server.',
			],
	},
	{
		find: (i) =>
			i.maxclients > 0 &&
			i.connected_clients > 0.8 * i.maxclients && [
				`${count(i.connected_clients)} of at most ${count(i.maxclients)} clients are connected.`,
				'Look for clients that do not close their connections, or raise maxclients.',
			],
	},
	{
		find: (i) =>
			i.rdb_changes_since_last_save > 0 &&
			i.aof_enabled === 0 &&
			Date.now() / 1000 - i.rdb_last_save_time > 86400 && [
				`Changes since the last save, ${duration(Date.now() / 1000 - i.rdb_last_save_time)} ago, would be lost in a crash.`,
				'If the data matter, set save or appendonly.',
			],
	},
	{
		note: true,
		find: (i) =>
			i.maxmemory === 0 && [
				'Memory has no limit.',
				'If the data outgrow the machine, the system ends the server: set maxmemory.',
			],
	},
];

function laggards(info) {
	const late = numbered(info, 'slave').filter(([, r]) => r.lag > 10 || r.state !== 'online');
	return late.map(([, r]) => `${r.ip}:${r.port} (${r.state === 'online' ? duration(r.lag) : r.state})`);
}

// findings returns what is wrong: [{bad, note, text, advice}].
export function findings(info, before, links = true) {
	return rules.flatMap((rule) => {
		const found = (links || !rule.link) && rule.find(info, before);
		return found ? [{ bad: Boolean(rule.bad), note: rule.note, text: found[0], advice: found[1] }] : [];
	});
}

// health is the list of what is wrong. show takes findings.
export function health() {
	const el = h('ul.health', { 'aria-label': 'Health', 'aria-live': 'polite' });
	let told = '';

	function show(found) {
		const state = found.map(({ bad, note, text, advice }) =>
			h(bad ? 'li.bad' : note ? 'li.note' : 'li.warn', h('strong', text), ' ', advice),
		);
		if (found.every(({ note }) => note)) {
			const rest = found.length ? ' But it is as well to know:' : ' Nothing needs your attention.';
			state.unshift(h('li.good', h('strong', 'All is well.'), rest));
		}
		const text = state.map((li) => li.textContent).join('\n');
		if (text !== told) {
			// else screen readers would say it again
			el.replaceChildren(...state);
			told = text;
		}
	}

	return { el, show };
}
