// Hot keys, found with HOTKEYS or from the access frequencies of an LFU eviction policy.

import { objectOf, pairs } from '../../api.js';
import { button, bytes, h, numberColumn, plural, share, table } from '../../ui.js';
import { keyButton } from '../values/elements.js';

const seconds = 5; // sampling time
const maxKeys = 16;

export const hotKeyCommands = ['HOTKEYS START', 'HOTKEYS GET', 'HOTKEYS STOP', 'HOTKEYS RESET'];

const advice =
	'The load on one key cannot be spread across cores or nodes. Cache a hot key in the clients, or split it.';

// hotKeys returns the hot keys card: {el, show}. show takes LFU frequencies as [{key, uses}].
/** @param {Context} ctx */
export function hotKeys(ctx) {
	const state = h('p.muted', { role: 'status' }, advice);
	const keyColumn = { title: 'Key', cell: ({ key }) => keyButton(ctx, key) };
	const watched = table(
		[
			keyColumn,
			numberColumn('Share of time', ({ time }) => time, share),
			numberColumn('Traffic', ({ traffic }) => traffic, bytes),
		],
		{ label: 'Hot keys', empty: 'No keys were accessed.' },
	);
	const frequent = table([keyColumn, numberColumn('Frequency (0 to 255)', ({ uses }) => uses)], {
		label: 'Frequently used keys',
	});
	watched.el.hidden = frequent.el.hidden = true;
	const start = button(`Sample for ${seconds} seconds`, async () => {
		state.textContent = 'Sampling key accesses …';
		watched.el.hidden = true;
		const { rows, others } = await sample(ctx).finally(() => (state.textContent = advice));
		watched.show(rows);
		watched.el.hidden = false;
		state.append(
			` The shares are of all commands in ${seconds} seconds. The server counts a name in all databases.`,
		);
		state.append(others > 0 ? ` Left out: ${plural(others, 'name')} without a key in db ${ctx.db}.` : '');
	});
	if (!ctx.may('HOTKEYS START')) {
		start.hidden = true;
		state.textContent = advice + ' Without HOTKEYS, finding one requires an LFU maxmemory-policy.';
	}
	const show = (found) => {
		frequent.el.hidden = found.length === 0;
		frequent.show(found);
	};
	return {
		el: h('section.card', h('h2', 'Hot keys'), state, watched.el, frequent.el, h('div.actions', start)),
		show,
	};
}

// sample runs HOTKEYS on all masters. It returns the hot keys of the database as rows, [{key, time, traffic}], and the
// number of others. time is the key's share of the command time of all masters, and traffic is in bytes.
/** @param {Context} ctx */
async function sample(ctx) {
	const masters = await ctx.masters();
	const runOnMasters = (command) => Promise.all(masters.map((node) => ctx.forNode(node).run(...command)));
	const metrics = ['METRICS', 2, 'CPU', 'NET', 'COUNT', maxKeys];
	await runOnMasters(['HOTKEYS', 'START', ...metrics, 'DURATION', seconds]);
	await ctx.sleep(seconds * 1000 + 200);
	const reports = (await runOnMasters(['HOTKEYS', 'GET'])).map((report) => objectOf(report?.[0] ?? []));
	await runOnMasters(['HOTKEYS', 'STOP']);
	await runOnMasters(['HOTKEYS', 'RESET']);
	const totalTime = reports.reduce((sum, fields) => sum + (fields['all-commands-all-slots-us'] ?? 0), 0) || 1;
	const found = reports.flatMap((fields) => {
		const traffic = new Map(pairs(fields['by-net-bytes'] ?? []).map(([key, n]) => [String(key), n]));
		return pairs(fields['by-cpu-time-us'] ?? []).map(([key, time]) => ({
			key,
			time: Number(time) / totalTime,
			traffic: traffic.get(String(key)) ?? 0,
		}));
	});
	const types = await ctx.runOptional(found.map(({ key }) => ['TYPE', key]));
	const rows = found.filter((_, i) => types[i] !== 'none').sort((a, b) => b.time - a.time);
	return { rows, others: found.length - rows.length };
}
