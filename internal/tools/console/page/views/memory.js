// The memory view: usage by key prefix, and the biggest and hottest keys. It scans and measures every key.

import { displayName } from '../api.js';
import { evictionPolicy, parseInfo } from '../info.js';
import { button, bytes, count, h, numberColumn, plural, select, table } from '../ui.js';
import { summaryCommands } from './keys/key.js';
import { scan } from './keys/scan.js';
import { measure, samples, sizeText } from './keys/sizes.js';
import { hotKeys, hotKeyCommands } from './memory/hotkeys.js';
import { Prefixes } from './memory/prefixes.js';
import { keyButton } from './values/elements.js';
import { typeTitle } from './values/index.js';

const topCount = 20; // rows in the tables of biggest and hot keys
const batchSize = 5000; // keys per request
const redrawInterval = 1000; // in milliseconds

// Advice for a big key, by type.
const advice = {
	string: 'Split it, compress it, or move it to a file store.',
	stream: 'Trim it with the MAXLEN or MINID option of XADD.',
	list: 'Check that it has a consumer, or cap it with LTRIM.',
	zset: 'Split it by time or by user, or cap it with ZREMRANGEBYRANK.',
};
const bigKeyBytes = 1 << 20; // keys from this size on get advice

// The sizes by which prefixes and keys can be ranked.
const rankings = { 'By total size': ({ size }) => size, 'By resident size': ({ size, cold }) => size - cold };

/** @type {View} */
export default {
	name: 'memory',
	title: 'Memory',
	icon: 'memory',
	needs: ['SCAN', 'MEMORY USAGE'],
	uses: ['INFO', 'DBSIZE', 'TYPE', ...hotKeyCommands],

	mount(el, ctx) {
		const state = h('span.muted.results', { role: 'status' });
		const stop = button('Stop', () => (isStopped = true));
		const again = button('Measure again', begin);
		const ranking = select({ 'aria-label': 'Ranking', hidden: true, onchange: show }, Object.keys(rankings));
		const tree = h('div.results');
		const biggest = table(
			[
				{ title: 'Key', cell: ({ key }) => keyButton(ctx, key) },
				{ title: 'Type', cell: ({ type }) => typeTitle(type) ?? '' },
				numberColumn(
					'Size',
					({ size }) => size,
					(_, row) => (row.estimated ? 'about ' : '') + sizeText(row),
				),
				{
					title: 'Advice',
					cell: ({ size, type }) =>
						size < bigKeyBytes ? '' : (advice[type] ?? 'Split it into several keys.'),
				},
			],
			{ label: 'Biggest keys', empty: 'No keys yet.' },
		);
		const hot = hotKeys(ctx);
		el.append(
			h('section.card', h('h2', 'By prefix'), h('div.actions', state, ranking, again, stop), tree),
			h(
				'section.card',
				h('h2', 'Biggest keys'),
				h(
					'p.muted',
					'Big keys slow down commands and cannot be split across nodes. Keys below 1 MB need no attention.',
				),
				h('div.results', biggest.el),
			),
			hot.el,
		);

		let measuring = ctx.child();
		let census = new Census();
		let isStopped = false;

		function show() {
			const { cold } = census.prefixes.merged.root;
			ranking.hidden = cold === 0;
			census.prefixes.draw(rankings[ranking.value]);
			tree.replaceChildren(census.prefixes.el);
			biggest.show(census.biggest[ranking.selectedIndex]);
			hot.show(census.busiest);
		}

		function begin() {
			measuring.cancel();
			measuring = ctx.child();
			[isStopped, stop.hidden, again.hidden] = [false, false, true];
			measuring.load(async () => {
				census = new Census();
				state.textContent = '';
				const total = await ctx.keyCount();
				let drawnAt = 0;
				for await (const seen of census.take(ctx)) {
					state.textContent = `${count(seen)} of ${plural(total ?? seen, 'key')} measured so far.`;
					if (isStopped) {
						break;
					}
					if (performance.now() - drawnAt > redrawInterval) {
						show();
						drawnAt = performance.now();
					}
				}
				show();
				state.textContent = census.summary(isStopped);
				[stop.hidden, again.hidden] = [true, false];
			});
		}
		begin();
	},
};

// Census is one measurement of all keys.
class Census {
	prefixes = new Prefixes();
	biggest = Object.values(rankings).map(() => []);
	busiest = []; // empty without an LFU policy
	denied = 0; // keys that the user may not measure
	isPartial = false; // the server has withheld names

	// take measures the keys, and yields the number that it has seen after each batch.
	/** @param {Context} ctx */
	async *take(ctx) {
		const isLFU = ctx.may('INFO') && evictionPolicy(parseInfo(await ctx.run('INFO')))?.includes('lfu');
		let seen = 0;
		for await (const { keys, node, hasHidden } of scan(ctx, '*', { most: batchSize, findHidden: true })) {
			const at = ctx.forNode(node);
			const sizes = await measure(at, keys);
			const uses = await at.settle(isLFU ? keys.map((key) => ['OBJECT', 'FREQ', key]) : []); // only caches may have it
			const found = keys.map((key, i) => ({ key, uses: uses[i]?.reply, ...sizes[i] })).filter(({ size }) => size);
			found.forEach((entry) => this.prefixes.add(entry.key, entry));
			this.isPartial ||= hasHidden;
			this.denied += sizes.filter((size) => size === undefined).length;
			this.biggest = Object.values(rankings).map((by, i) => mergeTop(this.biggest[i], found, by));
			this.busiest = mergeTop(this.busiest, found, ({ uses }) => uses);
			await describe(at, this.biggest.flat());
			yield (seen += keys.length);
		}
	}

	summary(isStopped) {
		const { keys, cold } = this.prefixes.merged.root;
		const isAll = !isStopped && this.denied === 0 && !this.isPartial;
		return [
			`${plural(keys, 'key')}${isAll ? ', all' : ''} measured. The sizes are the server’s estimates.`,
			cold > 0 ? `They include ${bytes(cold)} of cold values on disk.` : '',
			isStopped ? 'Stopped: the other keys are left out.' : '',
			this.isPartial ? 'Keys that your user may not see are left out.' : '',
			this.denied > 0 ? `Left out: ${plural(this.denied, 'key')} that your user may not measure.` : '',
		].join(' ');
	}
}

// mergeTop merges found into the top list, ranked by the function by.
function mergeTop(top, found, by) {
	const known = new Set(top.map(({ key }) => displayName(key))); // SCAN may return a key twice
	const fresh = found.filter((entry) => by(entry) !== undefined && !known.has(displayName(entry.key)));
	return [...top, ...fresh].sort((a, b) => by(b) - by(a)).slice(0, topCount);
}

// describe adds each key's type, and sets estimated if the key has more elements than were sampled.
/** @param {Context} ctx */
async function describe(ctx, top) {
	const fresh = [...new Set(top.filter(({ type }) => type === undefined))];
	const types = await ctx.runOptional(fresh.map(({ key }) => ['TYPE', key]));
	fresh.forEach((entry, i) => (entry.type = types[i] ?? ''));
	const collections = fresh.filter(({ type, cold }) => type !== 'string' && !cold && summaryCommands[type]);
	const lengths = await ctx.settle(collections.map(({ type, key }) => summaryCommands[type](key)));
	collections.forEach((entry, i) => (entry.estimated = lengths[i].reply > samples));
}
