// Health checks for one server, with advice.

import { bytes, count, duration, h, plural } from '../ui.js';
import { hasCaches, hasSaved, hasTier, isVermilion, numbered, sinceSave } from '../info.js';

// protectedMemory returns the memory that remains in use once the cache databases are empty.
const protectedMemory = (info) => info.used_memory - (info.used_memory_cache ?? 0);

// cachesCanGive reports whether the cache databases have a tenth of the memory or of the tier.
const cachesCanGive = (info) =>
	info.used_memory_cache > 0.1 * info.used_memory || info.cache_cold_bytes > 0.1 * info.tier_capacity_bytes;

const unevictable = (info) => (hasCaches(info) ? 'the cache has little left to evict' : 'eviction is disabled');

const fullAdvice = (info, limit) =>
	`Writes are rejected at the limit. Raise ${limit}` +
	(hasCaches(info) ? ', or delete keys in the other databases.' : ', delete keys, or set a maxmemory-policy.');

const maxNormalStandbyLag = 30; // seconds, as in the alert

// isStandbySiteBehind reports whether the INFO is that of a Raft leader whose standbys all lag or have no data.
export const isStandbySiteBehind = (info) =>
	info?.raft_is_leader === 1 &&
	info.raft_standbys > 0 &&
	(info.raft_standby_lag_seconds < 0 || info.raft_standby_lag_seconds > maxNormalStandbyLag);

// Each rule's find takes the current and the previous INFO (absent at first), and returns [problem, advice] or a falsy
// value. bad marks problems that lose data or reject clients, note marks recommendations, and the rest are warnings.
// raft marks the rules that stand in for RAFT STATUS if the user may not run it.
const rules = [
	{
		bad: true,
		find: (info) =>
			info.loading === 1 && [
				'The server is loading its data.',
				'Clients receive errors until loading is complete.',
			],
	},
	{
		bad: true,
		raft: true,
		find: (info) =>
			info.raft_has_quorum === 0 && [
				'The Raft group has no leader, so it serves neither reads nor writes.',
				'Topology shows which nodes are missing.',
			],
	},
	{
		bad: true,
		find: (info) =>
			info.raft_log_write_status === 'err' && [
				'The Raft log cannot be written.',
				'Check the disk and its free space.',
			],
	},
	{
		raft: true,
		find: (info) =>
			info.raft_is_leader === 1 &&
			(info.raft_voters_reachable < info.raft_voters || info.raft_standbys_reachable < info.raft_standbys) && [
				'Not all nodes of the Raft group are reachable.',
				'Topology shows which nodes are missing.',
			],
	},
	{
		raft: true,
		find: (info) =>
			isStandbySiteBehind(info) && [
				'No standby has the recent writes.',
				'Topology shows the lag, and which nodes are missing.',
			],
	},
	{
		bad: true,
		find: (info) =>
			info.rdb_last_bgsave_status === 'err' && [
				'The last save to disk failed.',
				'Check the log, disk space and directory permissions. Writes may be rejected until a save succeeds.',
			],
	},
	{
		bad: true,
		find: (info) =>
			info.journal_last_write_status === 'err' && [
				'The journal cannot be written.',
				'Check the log. A crash now loses the writes since the last save.',
			],
	},
	{
		bad: true,
		// The Raft log has a check of its own.
		find: (info) =>
			!info.raft_group &&
			info.aof_last_write_status === 'err' && [
				'The append-only file cannot be written.',
				'Free up disk space. Writes are rejected until then.',
			],
	},
	{
		bad: true,
		find: (info) =>
			info.maxmemory > 0 &&
			(!hasTier(info) || info.tier_state === 'nothing-to-spill') && // a tier keeps the memory nearly full
			info.maxmemory_policy === 'noeviction' &&
			!(hasTier(info) && cachesCanGive(info)) &&
			protectedMemory(info) > 0.9 * info.maxmemory && [
				`${bytes(info.used_memory)} of ${bytes(info.maxmemory)} are in use, and ${unevictable(info)}.`,
				fullAdvice(info, 'maxmemory'),
			],
	},
	{
		bad: true,
		find: (info) =>
			info.maxmemory_policy === 'noeviction' &&
			!cachesCanGive(info) &&
			(info.tier_state === 'full' || info.tier_live_bytes > 0.9 * info.tier_capacity_bytes) && [
				`The tier holds ${bytes(info.tier_live_bytes)} of ${bytes(info.tier_capacity_bytes)}, ` +
					`and ${unevictable(info)}.`,
				fullAdvice(info, 'tier-max-size'),
			],
	},
	{
		// A cache on a full disk is often ready, because evictions make room. Its capacity, normally near 7/8, stays low.
		find: (info) =>
			(info.tier_state === 'write-error' || info.tier_capacity_bytes < 0.8 * info.tier_max_size) && [
				'The disk of the tier is full or failing.',
				'Check the log, and the free space in tier-dir.',
			],
	},
	{
		bad: true,
		find: (info, previous) =>
			previous &&
			info.rejected_connections > previous.rejected_connections && [
				'Connections are being rejected because maxclients is reached.',
				'Check for connection leaks, or raise maxclients.',
			],
	},
	{
		find: (info, previous) =>
			previous &&
			!hasCaches(info) && // they are meant to fill the memory
			info.evicted_keys > previous.evicted_keys && [
				`${count(info.evicted_keys - previous.evicted_keys)} keys were evicted just now, because memory is full.`,
				'This is normal for a cache. If the hit rate drops, raise maxmemory.',
			],
	},
	{
		find: (info) =>
			info.mem_fragmentation_ratio > 1.5 &&
			info.used_memory > 100e6 && [
				`Memory fragmentation is high (ratio ${info.mem_fragmentation_ratio}).`,
				isVermilion(info)
					? 'Vermilion gradually returns unused memory to the system. No action is needed.'
					: 'Run CONFIG SET activedefrag yes to return memory to the system.',
			],
	},
	{
		find: (info) =>
			info.used_memory > 100e6 &&
			info.mem_fragmentation_ratio < 0.9 && [
				'Part of the data appears to be swapped out.',
				'Swapping increases latency. Add memory to the machine, or store less data.',
			],
	},
	{
		find: (info) =>
			info.maxclients > 0 &&
			info.connected_clients > 0.8 * info.maxclients && [
				`${count(info.connected_clients)} of at most ${count(info.maxclients)} clients are connected.`,
				'Check for connection leaks, or raise maxclients.',
			],
	},
	{
		find: (info) =>
			info.rdb_changes_since_last_save > 0 &&
			info.aof_enabled === 0 &&
			sinceSave(info) > 86400 && [
				`Changes since the ${hasSaved(info) ? 'last save' : 'start'}, ${duration(sinceSave(info))} ago, would be lost in a crash.`,
				'To keep the data, configure save or appendonly.',
			],
	},
	{
		note: true,
		find: (info) =>
			info.maxmemory === 0 && [
				'No memory limit is set.',
				'Set maxmemory, or the operating system may kill the server when memory runs out.',
			],
	},
	{
		find: (info) =>
			numbered(info, 'backup').some(([, b]) => b.state === 'online' && b.lag > 60) && [
				'A backup is more than a minute behind, so the latest writes cannot be restored.',
				'Check the log of redis-backup, and that it can reach its repository.',
			],
	},
];

// serverFindings applies the rules and returns [{bad, note, text, advice}].
export function serverFindings(info, before, knowsRaft) {
	return rules.flatMap((rule) => {
		const found = !(knowsRaft && rule.raft) && rule.find(info, before);
		return found ? [{ bad: Boolean(rule.bad), note: rule.note, text: found[0], advice: found[1] }] : [];
	});
}

// health returns the list that displays findings: {el, show}.
export function health() {
	const el = h('ul.health', { 'aria-label': 'Health', 'aria-live': 'polite' });
	let shownText = '';

	function show(found) {
		const state = found.map(({ bad, note, text, advice }) =>
			h(bad ? 'li.bad' : note ? 'li.note' : 'li.warn', h('strong', text), ' ', advice),
		);
		if (found.every(({ note }) => note)) {
			const rest = found.length ? `, with ${plural(found.length, 'recommendation')}:` : '. No problems found.';
			state.unshift(h('li.good', h('strong', 'Healthy'), rest));
		}
		const text = state.map((li) => li.textContent).join('\n');
		if (text !== shownText) {
			// Update only on a change, or screen readers would repeat the text.
			el.replaceChildren(...state);
			shownText = text;
		}
	}

	return { el, show };
}
