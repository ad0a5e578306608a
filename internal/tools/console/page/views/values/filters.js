// The editors for Bloom filters and cuckoo filters.

import { count, facts, h, plural } from '../../ui.js';
import { numberField } from './prompt.js';
import { percent, readInfo, showSummary } from './summary.js';

const capacity = numberField('Capacity', 10000);
const insert = (item) => ['NOCREATE', 'ITEMS', item];
const describeTest = (found, item) => `${item} is ${found ? 'probably' : 'not'} in the filter.`;

// fillLevel renders how much of a filter's capacity is in use.
const fillLevel = (items, total) => [
	h('meter', { value: items / total, 'aria-label': 'Fill level' }),
	`${percent(items / total)}, ${count(items)} of ${plural(total, 'item')}`,
];

const growth = (expansion) =>
	expansion ? `Adds a sub-filter ${expansion}× as large as the last` : 'Rejects new items';

// anyOf returns the probability that at least one of several independent events occurs.
const anyOf = (probabilities) => probabilities.reduce((sum, p) => sum + p * (1 - sum), 0);

// bloomErrorRates returns the probability of a false positive now, and when the filter is at its capacity. It needs
// BF.DEBUG, because BF.INFO does not describe the sub-filters.
/** @param {Context} ctx */
async function bloomErrorRates(ctx, key) {
	const [, ...lines] = await ctx.run('BF.DEBUG', key);
	const filters = lines.map((line) => Object.fromEntries(line.split(' ').map((field) => field.split(':'))));
	const rate = (items) => anyOf(filters.map((f) => (-Math.expm1((-f.hashes * f[items]) / f.bits)) ** f.hashes));
	return `${percent(rate('size'))} now, ${percent(rate('capacity'))} when full`;
}

/** @type {ValueEditor} */
export const bloom = {
	type: 'MBbloom--',
	title: 'Bloom filter',
	read: 'BF.INFO',
	uses: ['BF.DEBUG', 'BF.EXISTS', 'BF.INSERT'],
	create: {
		command: 'BF.RESERVE',
		fields: { rate: numberField('Error rate (0.01 is 1%)', 0.01), capacity },
	},

	mount: (el, ctx, key) =>
		showSummary(el, ctx, key, {
			actions: [
				['BF.EXISTS', 'Test', describeTest],
				[
					'BF.INSERT',
					'Add',
					(added, item) => `${item} was ${added ? 'added' : 'probably added before'}.`,
					insert,
				],
			],
			async render() {
				const info = await readInfo(ctx, 'BF.INFO', key);
				return facts({
					'Fill level': fillLevel(Number(info['Number of items inserted']), Number(info.Capacity)),
					'Expected error rate': ctx.may('BF.DEBUG') && (await bloomErrorRates(ctx, key)),
					'Sub-filters': count(info['Number of filters']),
					'When full': growth(info['Expansion rate']),
				});
			},
		}),
};

// number of different fingerprints in a cuckoo filter
const fingerprints = 255;

function cuckooFacts(info) {
	const { 'Bucket size': bucketSize, 'Number of filters': filters, 'Expansion rate': expansion } = info;
	const multiple = expansion > 1 ? (expansion ** filters - 1) / (expansion - 1) : filters;
	const slots = info['Number of buckets'] * bucketSize * multiple;
	const items = Number(info['Number of items inserted']);
	// A test compares the item's fingerprint with those in two buckets of each sub-filter.
	const rate = (load) => percent(1 - (1 - 1 / fingerprints) ** (2 * bucketSize * filters * load));
	return facts({
		'Fill level': fillLevel(items, slots),
		'Expected error rate': `about ${rate(items / slots)} now, ${rate(1)} when full`,
		'Sub-filters': count(filters),
		'Bucket size': count(bucketSize),
		'When full': growth(expansion),
	});
}

/** @type {ValueEditor} */
export const cuckoo = {
	type: 'MBbloomCF',
	title: 'cuckoo filter',
	read: 'CF.INFO',
	uses: ['CF.EXISTS', 'CF.INSERT', 'CF.DEL'],
	create: { command: 'CF.RESERVE', fields: { capacity } },

	mount: (el, ctx, key) =>
		showSummary(el, ctx, key, {
			actions: [
				['CF.EXISTS', 'Test', describeTest],
				['CF.INSERT', 'Add', (added, item) => `${item} ${added > 0 ? 'was added' : 'does not fit'}.`, insert],
				['CF.DEL', 'Remove', (found, item) => `${item} was ${found ? 'removed' : 'not found'}.`],
			],
			render: async () => cuckooFacts(await readInfo(ctx, 'CF.INFO', key)),
		}),
};
