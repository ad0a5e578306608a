// The latency view: each command's share of the time and its percentiles, and the events of the latency monitor.

import { pairs } from '../api.js';
import { chart } from '../chart.js';
import { parseInfo } from '../info.js';
import { formatSecond } from '../time.js';
import { abbreviate, button, column, dialog, h, micros, numberColumn, plainButton, share, table } from '../ui.js';
import { Nodes, describeThreshold } from './nodes.js';

const period = 5000;
const commandStat = 'cmdstat_';
const threshold = 'latency-monitor-threshold';

// statistics extracts {node, name, calls, usec, each, share, p50, p99} for each command from each node's INFO.
function statistics(infos) {
	const all = infos.flatMap(({ node, reply }) => {
		const info = parseInfo(reply);
		const commands = Object.entries(info).filter(([name]) => name.startsWith(commandStat));
		return commands.map(([field, { calls, usec, usec_per_call: each }]) => {
			const name = field.slice(commandStat.length);
			const { p50, p99 } = info['latency_percentiles_usec_' + name] ?? {};
			return { node, name, calls, usec, each, p50, p99 };
		});
	});
	const total = all.reduce((sum, { usec }) => sum + usec, 0) || 1;
	return all.map((command) => ({ ...command, share: command.usec / total }));
}

const label = (command) => command.name.replace('|', ' ').toUpperCase();

const shareCell = (value) => [h('meter', { value, 'aria-label': 'Share of time' }), share(value)];

/** @type {View} */
export default {
	name: 'latency',
	title: 'Latency',
	icon: 'gauge',
	needs: ['INFO'],
	uses: ['LATENCY LATEST', 'LATENCY HISTORY', 'LATENCY RESET', 'LATENCY HISTOGRAM', 'CONFIG GET', 'CONFIG SET'],

	mount(el, ctx) {
		const time = (title, name) => numberColumn(title, (c) => c[name], micros);
		const name = (text, c) => (ctx.may('LATENCY HISTOGRAM') ? plainButton(text, () => showHistogram(c)) : text);
		const nodes = new Nodes(ctx);
		const list = table(
			[
				column('Command', label, name),
				numberColumn('Calls', (c) => c.calls),
				numberColumn('Share of time', (c) => c.share, shareCell),
				time('Average', 'each'),
				time('Median', 'p50'),
				time('99th percentile', 'p99'),
				nodes.column,
			],
			{ label: 'Commands' },
		);
		const events = h('div.charts.data');
		const state = h('span.muted.data');
		const change = button('Change threshold', changeThreshold);
		const reset = button('Reset', clear, { hidden: true });
		el.append(
			nodes.errors,
			h('section.card', h('div.tools', h('h2', 'Commands'), nodes.selector), h('div.data', list.el)),
			...(ctx.may('LATENCY LATEST')
				? [h('div.tools', h('h2', 'Latency events'), state, ctx.may('CONFIG SET') && change, reset), events]
				: []),
		);

		// showHistogram shows the latency distribution of a command.
		async function showHistogram(command) {
			const [, about] =
				pairs(await ctx.forNode(command.node.host).run('LATENCY', 'HISTOGRAM', command.name))[0] ?? [];
			if (!about) {
				throw new Error(
					`${label(command)} has no latencies: the statistics were reset, or latency-tracking is off.`,
				);
			}
			const [, histogram] = pairs(about).find(([name]) => name === 'histogram_usec');
			let before = 0;
			const bars = pairs(histogram).map(([limit, upTo]) => {
				const bar = { limit: Number(limit), calls: upTo - before }; // the counts are cumulative
				before = upTo;
				return bar;
			});
			const highest = Math.max(...bars.map((bar) => bar.calls));
			const rows = bars.map((bar) =>
				h(
					'tr',
					h('th.number', { scope: 'row' }, 'up to ' + micros(bar.limit)),
					h('td', h('meter', { value: bar.calls / highest, 'aria-label': 'Calls' })),
					h('td.number', abbreviate(bar.calls)),
				),
			);
			await dialog('Latency of ' + label(command), h('table.spread', h('tbody', rows)), { action: '' });
		}

		async function load() {
			const found = statistics(await nodes.run('INFO', 'everything'));
			list.show(found.sort((a, b) => b.share - a.share));
			if (ctx.may('LATENCY LATEST')) {
				await loadEvents();
			}
		}

		async function loadEvents() {
			const replies = await nodes.run('LATENCY', 'LATEST');
			const latest = replies.flatMap(({ node, reply }) => reply.map(([name]) => ({ node, name })));
			const histories = await Promise.all(
				latest.map(({ node, name }) => ctx.forNode(node.host).runOptional([['LATENCY', 'HISTORY', name]])),
			);
			reset.hidden = latest.length === 0 || !ctx.may('LATENCY RESET');
			events.replaceChildren(
				...latest.map(({ node, name }, i) => {
					const title = nodes.all.length > 1 ? `${name}, ${node.name}` : name;
					const card = chart(title, (ms) => micros(ms * 1000));
					const history = histories[i][0] ?? [];
					if (history.length) {
						// Draw each event as a spike from zero.
						const points = history.flatMap(([time, ms]) => [
							[time * 1000, 0],
							[time * 1000, ms],
							[time * 1000, 0],
						]);
						const first = [points[0][0] - 60_000, 0];
						const last = formatSecond(history.at(-1)[0] * 1000);
						card.show([first, ...points.slice(0, -1)], { text: 'at ' + last });
					}
					return card.el;
				}),
			);
			state.textContent = describeThreshold(await nodes.parameter(threshold), (limit) =>
				limit === 0
					? 'The latency monitor is off.'
					: `Threshold: ${micros(limit * 1000)}.` + (latest.length ? '' : ' No events recorded.'),
			);
		}

		function changeThreshold() {
			const label = 'Milliseconds (0 turns the monitor off)';
			const suggest = (value) => (value > 0 ? value : 100);
			return nodes.changeThreshold(threshold, 'Latency monitor threshold', label, 0, suggest);
		}

		function clear() {
			return nodes.resetLog('Reset latency events?', 'All latency events will be deleted.', ['LATENCY', 'RESET']);
		}

		ctx.every(period, load);
	},
};
