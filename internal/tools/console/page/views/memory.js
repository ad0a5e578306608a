// What fills the memory: prefixes, and the biggest keys. Every key is measured, in small steps with rests between.

import { nameOf } from '../api.js';
import { parseInfo } from '../info.js';
import { bytes, count, h, plural, table } from '../ui.js';
import { marks } from './keys/key.js';
import { samples, scan } from './keys/scan.js';
import { hotKeys, hotUses } from './memory/hot.js';
import { Prefixes } from './memory/prefixes.js';

const topMax = 20; // biggest and busiest keys that are shown
const drawEvery = 1000; // milliseconds

// advice says what to do about a big key, by its type.
const advice = {
	string: 'Split it, compress it, or keep it in a file store.',
	stream: 'Trim it: XADD with MAXLEN or MINID.',
	list: 'Is it read at all? LTRIM keeps the newest elements.',
	zset: 'Split it by time or by user; ZREMRANGEBYRANK keeps the best.',
};
const big = 1 << 20; // bytes from which a key is worth a thought

export default {
	name: 'memory',
	title: 'Memory',
	icon: 'memory',
	needs: ['SCAN', 'MEMORY USAGE'],
	uses: ['INFO', 'DBSIZE', 'TYPE', ...hotUses],

	mount(el, ctx) {
		const state = h('span.muted', { role: 'status' });
		const stop = h(
			'button',
			{ type: 'button', onclick: () => (reading.abort(), (state.textContent += ' Stopped.')) },
			'Stop',
		);
		const again = h('button', { type: 'button', onclick: () => begin() }, 'Measure again');
		const tree = h('div');
		const biggest = table(
			[
				{
					title: 'Key',
					cell: ({ key }) =>
						h('button.plain', { type: 'button', onclick: () => ctx.go('keys', key) }, nameOf(key)),
				},
				{ title: 'Type', cell: ({ type }) => type ?? '' },
				{
					title: 'Memory',
					number: true,
					cell: ({ size, rough }) => (rough ? 'about ' : '') + bytes(size),
					order: ({ size }) => size,
				},
				{
					title: 'What to do',
					cell: ({ size, type }) => (size < big ? '' : (advice[type] ?? 'Split it into several keys.')),
				},
			],
			{ label: 'Biggest keys', empty: 'No keys yet.' },
		);
		const hot = hotKeys(ctx);
		el.append(
			h('section.card', h('h2', 'By prefix'), tree, h('div.actions', state, again, stop)),
			h(
				'section.card',
				h('h2', 'Biggest keys'),
				h(
					'p.muted',
					'A big key makes commands on it slow, and moves between nodes as a whole. Those below 1 MB need no attention.',
				),
				biggest.el,
			),
			hot.el,
		);

		let reading = new AbortController();
		function begin() {
			reading.abort();
			reading = new AbortController();
			const inner = ctx.within(reading.signal);
			stop.hidden = false;
			again.hidden = true;
			const mine = reading;
			inner
				.try(() => measure(inner))
				.then(() => {
					if (mine === reading) {
						stop.hidden = true;
						again.hidden = false;
					}
				});
		}

		async function measure(inner) {
			const total = await ctx.size();
			const prefixes = new Prefixes();
			let seen = 0;
			const frequencies = ctx.may('INFO') && parseInfo(await ctx.run('INFO')).maxmemory_policy?.includes('lfu');
			let top = [];
			let busiest = [];
			let drawn = 0;
			tree.replaceChildren(prefixes.el);
			const draw = (done) => {
				prefixes.draw();
				biggest.show(top);
				if (frequencies) {
					hot.show(busiest);
				}
				state.textContent = done
					? `${plural(seen, 'key')}, all measured.`
					: `${count(seen)} of ${plural(total ?? seen, 'key')} measured so far.`;
				drawn = performance.now();
			};
			for await (const { keys, sizes, node } of scan(inner, '*', { sizes: true })) {
				keys.forEach((key, i) => prefixes.add(key, sizes[i] ?? 0));
				const commands = frequencies ? keys.map((key) => ['OBJECT', 'FREQ', key]) : [];
				const uses = frequencies ? await inner.runAll(commands, { node }) : [];
				const found = keys.map((key, i) => ({ key, node, size: sizes[i], uses: uses[i] }));
				top = best(top, found, 'size');
				busiest = best(busiest, found, 'uses');
				await describe(inner, top);
				seen += keys.length;
				if (performance.now() - drawn > drawEvery && !tree.contains(document.activeElement)) {
					draw(false);
				}
			}
			draw(true);
		}
		begin();
	},
};

// best keeps those of which there is most: by is size or uses.
function best(top, found, by) {
	const known = new Set(top.map(({ key }) => nameOf(key))); // SCAN may return a key twice
	const fresh = found.filter((one) => typeof one[by] === 'number' && !known.has(nameOf(one.key)));
	return [...top, ...fresh].sort((a, b) => b[by] - a[by]).slice(0, topMax);
}

// describe adds the type, and whether the size is rough: of many elements not all were measured.
async function describe(ctx, top) {
	for (const one of top.filter(({ type }) => !type)) {
		const [type] = await ctx.runAll([['TYPE', one.key]], { node: one.node });
		one.type = String(type);
		if (type !== 'string' && marks[type]) {
			const [elements] = await ctx.runAll([marks[type](one.key)], { node: one.node });
			one.rough = elements > samples;
		}
	}
}
