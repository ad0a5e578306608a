// The editor for time series: a chart of a range, the series' properties, and its samples.
//
// The server aggregates a range with many samples into a few hundred buckets, so the page does the same work for a
// series of any length.

import { attempt } from '../../action.js';
import { displayName, pairs } from '../../api.js';
import { formatTime, parseTime } from '../../time.js';
import { button, count, duration, facts, field, h, plural, select } from '../../ui.js';
import { pagedTable, pageSize, refreshInterval, tool, writers } from './elements.js';
import { linePlot } from './line-plot.js';
import { numberField, promptValues } from './prompt.js';
import { decimal, readInfo, toNumber } from './summary.js';

const [second, minute, hour, day] = [1e3, 6e4, 36e5, 864e5];
// each ends at the newest sample
const ranges = [5 * minute, hour, day, 7 * day, 30 * day];
const bucketSizes = [1, 10, 100, second, 5e3, 15e3, minute, 3e5, 9e5, hour, 3 * hour, 6 * hour, day, 7 * day];
const aggregations = ['avg', 'min', 'max', 'sum', 'count', 'first', 'last', 'range', 'std.p'];
const maxPoints = 1000;
// fraction of the time that refreshing may keep the server busy
const maxLoad = 0.05;

const span = (milliseconds) => duration(Number(milliseconds) / 1000);

/** @type {ValueEditor} */
export default {
	type: 'TSDB-TYPE',
	title: 'time series',
	read: 'TS.INFO',
	uses: ['TS.RANGE', 'TS.REVRANGE', 'TS.ADD'],
	create: {
		command: 'TS.CREATE',
		fields: {
			retention: numberField('Retention in milliseconds (0 keeps all samples)', 0),
			labels: ['Label', []],
		},
		args: ({ retention, labels }) => ['RETENTION', retention, ...(labels.length > 0 ? ['LABELS', ...labels] : [])],
	},

	mount(el, ctx, key) {
		let info;
		const about = h('div');
		const samples = ctx.may('TS.REVRANGE') && sampleTable(ctx, key);
		const chart = ctx.may('TS.RANGE') && rangeChart(ctx, key, () => info, samples.showRange);
		el.append(h('div.elements', chart.el, about, samples.el));
		let pause = refreshInterval;
		let drawn = '';
		const update = async () => {
			info = await readInfo(ctx, 'TS.INFO', key);
			about.replaceChildren(properties(ctx, info));
			const version = `${info.totalSamples} ${info.lastTimestamp}`;
			if (version !== drawn) {
				const start = performance.now();
				await (chart ? chart.draw() : samples.showRange?.('-', '+'));
				pause = Math.max(refreshInterval, (performance.now() - start) / maxLoad);
				drawn = version;
			}
		};
		ctx.every(() => pause, update);
	},
};

/** @param {Context} ctx */
function properties(ctx, info) {
	const link = (key) => button(displayName(key), () => ctx.go('keys', key), { class: 'plain open' });
	const labels = pairs(info.labels).map(([name, value]) => h('span.type', `${name}=${value}`));
	const rules = [...info.rules]
		.map((rule) => rule.flat())
		.map(([key, bucket, aggregation]) =>
			h('p', `${aggregation.toLowerCase()} per ${span(bucket)} into `, link(key)),
		);
	const period = `, ${formatTime(info.firstTimestamp)} to ${formatTime(info.lastTimestamp)}`;
	return facts({
		Samples: count(info.totalSamples) + (info.totalSamples > 0 ? period : ''),
		Retention: info.retentionTime > 0 ? span(info.retentionTime) : 'unlimited',
		Labels: labels.length > 0 && labels,
		'Compaction rules': rules.length > 0 && rules,
		'Compacted from': info.sourceKey !== null && link(info.sourceKey),
		'Duplicate policy': info.duplicatePolicy ?? 'default',
	});
}

// rangeChart returns the chart and its controls: {el, draw}. currentInfo returns the latest reply of TS.INFO. onRange
// is called with the ends of each range that is drawn.
/** @param {Context} ctx */
function rangeChart(ctx, key, currentInfo, onRange) {
	const redraw = () => attempt(draw);
	/** @param {(value) => string} text */
	const menu = (name, first, values, text = String) =>
		select({ name, onchange: redraw }, [['', first], ...values.map((value) => [value, text(value)])]);
	const range = menu('range', 'All', [...ranges, 'Custom'], (value) => (value > 0 ? 'Last ' + span(value) : value));
	const aggregation = menu('aggregation', 'Automatic', aggregations);
	const bucket = menu('bucket', 'Automatic', bucketSizes, span);
	const [from, to] = ['from', 'to'].map((name) => h('input', { type: 'text', name, size: 23, onchange: redraw }));
	const custom = [field('From', {}, from), field('To', {}, to)];
	const caption = h('p.muted', { role: 'status' });
	const plot = linePlot('Values over time', {
		formatX: formatTime,
		formatY: decimal,
		select(start, end) {
			[range.value, from.value, to.value] = ['Custom', formatTime(start), formatTime(Math.ceil(end))];
			redraw();
		},
	});
	// identifies the last call of draw, so that a slow reply cannot replace a newer one
	let latest;

	async function draw() {
		const call = (latest = {});
		const [first, last] = [currentInfo().firstTimestamp, currentInfo().lastTimestamp].map(Number);
		const isCustom = range.value === 'Custom';
		custom.forEach((el) => (el.hidden = !isCustom));
		const [start = 0, end = Infinity] = isCustom
			? [from, to].map((input) => parseTime(input.value.trim()))
			: [Math.max(last - Number(range.value || last), 0)];
		const ends = [BigInt(start), end >= last ? '+' : BigInt(end)].map(String);
		const length = Math.min(end, last) - Math.max(start, first);
		const { points, band, text } = await readRange(ctx, [key, ...ends], length, aggregation.value, bucket.value);
		if (call === latest) {
			plot.show(points, band);
			caption.textContent = text + (points.length > 1 ? '. Drag across the chart to zoom in.' : '.');
			onRange?.(...ends);
		}
	}

	const controls = [field('Range', {}, range), field('Aggregation', {}, aggregation), field('Bucket', {}, bucket)];
	return { el: [h('div.filter', controls, custom), plot.el, caption], draw };
}

// readRange returns {points, band, text} for range, which is [key, from, to] and covers length milliseconds. Without an
// aggregation and a bucket size, it returns the samples themselves if there are few enough.
/** @param {Context} ctx */
async function readRange(ctx, range, length, aggregation, chosenBucket) {
	const read = async (...options) => {
		const reply = await ctx.run('TS.RANGE', ...range, 'COUNT', 2 * maxPoints, ...options);
		return reply.map((sample) => sample.map(toNumber));
	};
	if (!aggregation && !chosenBucket) {
		const points = await read();
		if (points.length <= maxPoints) {
			return { points, text: plural(points.length, 'sample') };
		}
	}
	const smallest = Math.max(length / maxPoints, chosenBucket);
	const bucket = bucketSizes.find((size) => size >= smallest) ?? Math.ceil(smallest / day) * day;
	const names = aggregation ? [aggregation] : ['avg', 'min', 'max'];
	const [points, lows, highs] = await Promise.all(names.map((name) => read('AGGREGATION', name, bucket)));
	const raised = chosenBucket && bucket > chosenBucket ? ', because smaller buckets would be too many' : '';
	return {
		points,
		band: lows && [...lows, ...highs.reverse()],
		text: `${aggregation || 'Average, minimum and maximum'} per ${span(bucket)}${raised}`,
	};
}

// sampleTable returns the table of samples, newest first: {el, showRange}.
/** @param {Context} ctx */
function sampleTable(ctx, key) {
	const fields = { at: ['Timestamp in milliseconds (* for now)', '*', {}], value: numberField('Value') };
	const save = ({ at, value }) => writers(ctx, key).extend(['TS.ADD', key, at, value]);
	const list = pagedTable(ctx, {
		noun: 'sample',
		columns: [
			{ title: 'Time', cell: ([at]) => formatTime(at) },
			{ title: 'Timestamp', number: true, cell: ([at]) => String(at) },
			{ title: 'Value', number: true, cell: ([, value]) => String(value) },
		],
		tools: tool(ctx, 'TS.ADD', 'Add sample', () => promptValues('New sample', fields, save, 'Add')),
	});
	let shown;

	function showRange(from, to) {
		if (shown === `${from} ${to}`) {
			// the table refreshes itself, and keeps the pages that the user has loaded
			return;
		}
		shown = `${from} ${to}`;
		list.show(async (end) => {
			const rows = await ctx.run('TS.REVRANGE', key, from, end ?? to, 'COUNT', pageSize + 1);
			return [rows.slice(0, pageSize), rows.length > pageSize ? String(rows.at(-1)[0]) : null];
		});
	}

	return { el: list.el, showRange };
}
