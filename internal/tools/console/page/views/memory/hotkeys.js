// Hot keys, found with HOTKEYS or from the access frequencies of an LFU eviction policy.

import { displayName, pairs } from '../../api.js';
import { bytes, h, table } from '../../ui.js';

const seconds = 5; // sampling time
const maxKeys = 16;

export const hotKeyCommands = ['HOTKEYS START', 'HOTKEYS GET', 'HOTKEYS STOP', 'HOTKEYS RESET'];

const advice =
	'The load on one key cannot be spread across cores or nodes. Cache a hot key in the clients, or split it.';

/** @param {Context} ctx */
const keyLink = (ctx, key) =>
	h('button.plain', { type: 'button', onclick: () => ctx.go('keys', key) }, displayName(key));

// hotKeys returns the hot keys card: {el, show}. show takes LFU frequencies as [{key, uses}].
/** @param {Context} ctx */
export function hotKeys(ctx) {
	const state = h('p.muted', { role: 'status' }, advice);
	const watched = table(
		[
			{ title: 'Key', cell: ({ key }) => keyLink(ctx, key) },
			{ title: 'Share of time', number: true, cell: ({ time }) => percent(time), sortBy: ({ time }) => time },
			{ title: 'Traffic', number: true, cell: ({ traffic }) => bytes(traffic), sortBy: ({ traffic }) => traffic },
		],
		{ label: 'Hot keys', empty: 'No keys were accessed.' },
	);
	const frequent = table(
		[
			{ title: 'Key', cell: ({ key }) => keyLink(ctx, key) },
			{ title: 'Frequency (0 to 255)', number: true, cell: ({ uses }) => uses, sortBy: ({ uses }) => uses },
		],
		{ label: 'Frequently used keys' },
	);
	const button = h('button', { type: 'button' }, `Sample for ${seconds} seconds`);
	watched.el.hidden = frequent.el.hidden = true;
	button.addEventListener('click', async () => {
		button.disabled = true;
		state.textContent = 'Sampling key accesses …';
		await ctx.try(async () => {
			watched.show(await sample(ctx));
			watched.el.hidden = false;
		});
		state.textContent = advice;
		button.disabled = false;
	});
	if (!ctx.may('HOTKEYS START')) {
		button.hidden = true;
		state.textContent = 'HOTKEYS is not available, so finding hot keys requires an LFU maxmemory-policy.';
	}
	const show = (found) => {
		state.textContent = advice;
		frequent.el.hidden = false;
		frequent.show(found);
	};
	return {
		el: h('section.card', h('h2', 'Hot keys'), state, watched.el, frequent.el, h('div.actions', button)),
		show,
	};
}

const percent = (share) => (100 * share).toFixed(1) + ' %';

// sample runs HOTKEYS on all masters and returns [{key, time, traffic}]. time is the key's share of the command time,
// and traffic is in bytes.
/** @param {Context} ctx */
async function sample(ctx) {
	const masters = await ctx.masters();
	const runOnMasters = async (command) => {
		const replies = await Promise.all(masters.map((node) => ctx.runAll([command], { node })));
		const failed = replies.flat().find((reply) => reply instanceof Error);
		if (failed) {
			throw failed;
		}
		return replies.flat();
	};
	const metrics = ['METRICS', 2, 'CPU', 'NET', 'COUNT', maxKeys];
	await runOnMasters(['HOTKEYS', 'START', ...metrics, 'DURATION', seconds]);
	await ctx.sleep(seconds * 1000 + 200);
	const reports = await runOnMasters(['HOTKEYS', 'GET']);
	await runOnMasters(['HOTKEYS', 'STOP']);
	await runOnMasters(['HOTKEYS', 'RESET']);
	const found = reports.flatMap((report) => {
		const fields = Object.fromEntries(pairs(report?.[0] ?? []));
		const traffic = new Map(pairs(fields['by-net-bytes'] ?? []).map(([key, n]) => [String(key), n]));
		const totalTime = fields['all-commands-all-slots-us'] || 1;
		return pairs(fields['by-cpu-time-us'] ?? []).map(([key, time]) => ({
			key,
			time: Number(time) / totalTime,
			traffic: traffic.get(String(key)) ?? 0,
		}));
	});
	return found.sort((a, b) => b.time - a.time);
}
