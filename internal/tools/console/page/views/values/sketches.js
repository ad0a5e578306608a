// The editors for count-min sketches, Top-K sketches and t-digests.

import { pairs } from '../../api.js';
import { count, facts, h, table } from '../../ui.js';
import { linePlot } from './line-plot.js';
import { readPreview } from './preview.js';
import { numberField } from './prompt.js';
import { decimal, percent, readInfo, showSummary, toNumber } from './summary.js';
import { valueCell } from './viewer.js';

// rows of the Top-K table
const maxTopItems = 1000;
const describeCount = (n, item) => `The estimated count of ${item} is ${count(n)}.`;

/** @type {ValueEditor} */
export const countMin = {
	type: 'CMSk-TYPE',
	title: 'count-min',
	read: 'CMS.INFO',
	uses: ['CMS.QUERY', 'CMS.INCRBY'],
	create: {
		command: 'CMS.INITBYDIM',
		fields: { width: numberField('Width', 2000), depth: numberField('Depth', 7) },
	},

	mount: (el, ctx, key) =>
		showSummary(el, ctx, key, {
			actions: [
				['CMS.QUERY', 'Estimate', describeCount],
				['CMS.INCRBY', 'Add', describeCount, (item) => [item, 1]],
			],
			async render() {
				const { width, depth, count: total } = await readInfo(ctx, 'CMS.INFO', key);
				const bound = count(Math.floor((2 * Number(total)) / width));
				return facts({
					'Total count': count(total),
					Counters: `${count(width)} wide, ${count(depth)} deep`,
					Overestimate: `more than ${bound} for at most ${percent(0.5 ** depth)} of the items`,
				});
			},
		}),
};

/** @type {ValueEditor} */
export const topK = {
	type: 'TopK-TYPE',
	title: 'Top-K',
	read: 'TOPK.LIST',
	uses: ['TOPK.INFO', 'TOPK.COUNT', 'TOPK.ADD'],
	create: {
		command: 'TOPK.RESERVE',
		fields: {
			k: numberField('Number of top items', 10),
			width: numberField('Width', 1000),
			depth: numberField('Depth', 5),
			decay: numberField('Decay', 0.9),
		},
	},

	async mount(el, ctx, key) {
		const info = ctx.may('TOPK.INFO') && (await readInfo(ctx, 'TOPK.INFO', key));
		const parameters = facts({
			'Top items': info && count(info.k) + (info.k > maxTopItems ? `, ${count(maxTopItems)} shown` : ''),
			Buckets: info && `${count(info.width)} wide, ${count(info.depth)} deep, decay ${info.decay}`,
		});
		let rows = [];
		const list = table(
			[
				{ title: 'Item', cell: ([item]) => valueCell(item) },
				{ title: 'Estimated count', number: true, cell: ([, n]) => count(n) },
				{ title: '', cell: ([, n]) => h('meter', { value: n / rows[0][1], 'aria-hidden': 'true' }) },
			],
			{ label: 'Top items', maxRows: maxTopItems },
		);
		const describeAdd = (expelled, item) =>
			`${item} was counted${expelled === null ? '' : ` and replaced ${String(expelled).slice(0, 100)}`}.`;
		showSummary(el, ctx, key, {
			actions: [
				['TOPK.COUNT', 'Estimate', describeCount],
				['TOPK.ADD', 'Add', describeAdd],
			],
			async render() {
				rows = pairs(await readPreview(ctx, ['TOPK.LIST', key, 'WITHCOUNT']));
				list.show(rows);
				return [parameters, list.el];
			},
		});
	},
};

// points of the plot
const quantiles = Array.from({ length: 201 }, (_, i) => i / 200);
const namedQuantiles = { Minimum: 0, Median: 0.5, p90: 0.9, p99: 0.99, 'p99.9': 0.999, Maximum: 1 };

/** @type {ValueEditor} */
export const tDigest = {
	type: 'TDIS-TYPE',
	title: 't-digest',
	read: 'TDIGEST.INFO',
	uses: ['TDIGEST.QUANTILE', 'TDIGEST.CDF', 'TDIGEST.ADD'],
	create: {
		command: 'TDIGEST.CREATE',
		fields: { compression: numberField('Compression (higher is more accurate)', 100) },
		args: ({ compression }) => ['COMPRESSION', compression],
	},

	mount(el, ctx, key) {
		const plot = linePlot('Cumulative distribution', { formatX: (x) => decimal(x, 4), formatY: percent });
		const estimate = async (all) => (await ctx.run('TDIGEST.QUANTILE', key, ...all)).map(toNumber);
		const describeCDF = (reply, value) =>
			isNaN(reply) ? 'There are too few observations.' : `About ${percent(Number(reply))} are below ${value}.`;
		showSummary(el, ctx, key, {
			noun: 'Value',
			actions: [
				['TDIGEST.CDF', 'Find percentile', describeCDF],
				['TDIGEST.ADD', 'Add', (_, value) => `${value} was added.`],
			],
			async render() {
				const { Observations: n, Compression: compression } = await readInfo(ctx, 'TDIGEST.INFO', key);
				const size = { Observations: count(n), Compression: count(compression) };
				if (n < 2 || !ctx.may('TDIGEST.QUANTILE')) {
					return facts(size);
				}
				const named = await estimate(Object.values(namedQuantiles));
				const percentiles = Object.keys(namedQuantiles).map((name, i) => [name, decimal(named[i])]);
				plot.show((await estimate(quantiles)).map((value, i) => [value, quantiles[i]]));
				return [plot.el, facts({ ...Object.fromEntries(percentiles), ...size })];
			},
		});
	},
};
