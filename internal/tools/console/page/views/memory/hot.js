// The keys that cost the server most: by HOTKEYS where the server has it, else by the frequency that LFU policies keep.

import { nameOf, pairs } from '../../api.js';
import { bytes, h, table } from '../../ui.js';

const seconds = 5; // that the server watches its keys
const keysMax = 16;

export const hotUses = ['HOTKEYS START', 'HOTKEYS GET', 'HOTKEYS STOP', 'HOTKEYS RESET'];

const advice =
	'Many uses of one key cannot be spread over cores or nodes. Let clients cache it, or split it into several keys.';

const keyLink = (ctx, key) => h('button.plain', { type: 'button', onclick: () => ctx.go('keys', key) }, nameOf(key));

// hotKeys is the part of the page about them: {el, show}. show takes keys with their frequencies, {key, uses}, of a
// server that has these.
export function hotKeys(ctx) {
	const state = h('p.muted', { role: 'status' }, advice);
	const watched = table(
		[
			{ title: 'Key', cell: ({ key }) => keyLink(ctx, key) },
			{ title: 'Of the time', number: true, cell: ({ time }) => percent(time), order: ({ time }) => time },
			{ title: 'Traffic', number: true, cell: ({ traffic }) => bytes(traffic), order: ({ traffic }) => traffic },
		],
		{ label: 'Hot keys', empty: 'No key was used.' },
	);
	const frequent = table(
		[
			{ title: 'Key', cell: ({ key }) => keyLink(ctx, key) },
			{ title: 'Frequency, up to 255', number: true, cell: ({ uses }) => uses, order: ({ uses }) => uses },
		],
		{ label: 'Frequently used keys' },
	);
	const button = h('button', { type: 'button' }, `Watch for ${seconds} seconds`);
	watched.el.hidden = frequent.el.hidden = true;
	button.addEventListener('click', async () => {
		button.disabled = true;
		state.textContent = 'The server is watching which keys are used …';
		await ctx.try(async () => {
			watched.show(await watch(ctx));
			watched.el.hidden = false;
		});
		state.textContent = advice;
		button.disabled = false;
	});
	if (!ctx.may('HOTKEYS START')) {
		button.hidden = true;
		state.textContent = 'This server tells which keys are busy only while maxmemory-policy is one of LFU.';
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

// watch lets all masters look for hot keys, and returns them as {key, time, traffic}: time is the share of what
// commands took, traffic is in bytes.
async function watch(ctx) {
	const masters = await ctx.masters();
	const all = async (command) => {
		const replies = await Promise.all(masters.map((node) => ctx.runAll([command], { node })));
		const failed = replies.flat().find((reply) => reply instanceof Error);
		if (failed) {
			throw failed;
		}
		return replies.flat();
	};
	const metrics = ['METRICS', 2, 'CPU', 'NET', 'COUNT', keysMax];
	await all(['HOTKEYS', 'START', ...metrics, 'DURATION', seconds]);
	await ctx.pause(seconds * 1000 + 200);
	const reports = await all(['HOTKEYS', 'GET']);
	await all(['HOTKEYS', 'STOP']);
	await all(['HOTKEYS', 'RESET']);
	const found = reports.flatMap((report) => {
		const fields = Object.fromEntries(pairs(report?.[0] ?? []));
		const traffic = new Map(pairs(fields['by-net-bytes'] ?? []).map(([key, n]) => [String(key), n]));
		const whole = fields['all-commands-all-slots-us'] || 1;
		return pairs(fields['by-cpu-time-us'] ?? []).map(([key, time]) => ({
			key,
			time: Number(time) / whole,
			traffic: traffic.get(String(key)) ?? 0,
		}));
	});
	return found.sort((a, b) => b.time - a.time);
}
