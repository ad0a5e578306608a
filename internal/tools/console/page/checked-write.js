// Writes with optimistic locking, so that the user neither overwrites a concurrent change unknowingly nor recreates
// what another client has deleted.

import { replyOf, runIf } from './api.js';
import { refreshNow } from './refresh.js';
import { dialog, h } from './ui.js';
import { valueCell } from './views/values/viewer.js';

export const keyIsGone = 'The key was deleted or has a new type, so nothing was changed.';
const overwritesMore = 'Overwrite also replaces any further change. It is now:';

// lastScalar returns the last string or number in replies, or null if the value no longer exists.
const lastScalar = (now) => now.flat(Infinity).at(-1);

// checkEffect makes the page show a write. It throws refusal, if there is one, when a command has found nothing to do.
export function checkEffect(replies, refusal) {
	refreshNow();
	if (refusal && replies.some((reply) => [reply].flat().every((part) => [null, false, 0, -2].includes(part)))) {
		throw new Error(refusal);
	}
}

// checkedWrite runs commands if each read command in seen, [[command, reply], ...], still has the same reply. On a
// conflict, a dialog shows describe(current replies) and lets the user decide. refusal is as for checkEffect.
//
// If the commands write a key, it must still have the given type, which is 'none' for a new one. That cannot be
// overruled, and neither can the deletion of the value, for which describe returns null.
//
// It returns 'done', 'reload' if the user wants to see the current value, or '' if the user canceled.
/**
 * @param {Context} ctx
 * @param {{key?: Key, type?: string, seen?: any[], describe?(now): unknown, refusal?: string}} condition
 */
export async function checkedWrite(ctx, { key, type, seen = [], describe = lastScalar, refusal }, ...commands) {
	const checks = type ? [[['TYPE', key], type], ...seen] : seen;
	const currentValue = (outcomes) => {
		refreshNow();
		if (type && replyOf(outcomes[0]) !== type) {
			throw new Error(type === 'none' ? refusal : keyIsGone);
		}
		const value = seen.length > 0 ? describe(outcomes.slice(-seen.length).map(replyOf)) : '';
		if (value === null && seen[0][1] !== null) {
			throw new Error('Another client has deleted this value, so nothing was changed.');
		}
		return value;
	};
	let { replies, now, unsure } = await runIf(commands, { key, seen: checks }, ctx);
	if (now) {
		const answer = await ask('The value has changed', 'Another client has changed it. It is now:', currentValue(now));
		if (answer !== 'done') {
			return answer;
		}
		const shown = checks.map(([command], i) => [command, replyOf(now[i])]);
		({ replies, now, unsure } = await runIf(commands, { key, seen: shown }, ctx));
	}
	if (!replies) {
		const answer = await (unsure
			? ask('Cannot check for concurrent changes', 'The server rejected the check:', unsure)
			: ask('The value keeps changing', overwritesMore, currentValue(now), 'Overwrite'));
		if (answer !== 'done') {
			return answer;
		}
		// A busy key would never pass another comparison, so check only that it has outlasted the dialog.
		currentValue(await ctx.settle(checks.map(([command]) => command)));
		replies = await ctx.runAll(commands);
	}
	checkEffect(replies, refusal);
	return 'done';
}

async function ask(title, text, value, action = 'Apply anyway') {
	const content = [
		h('p', text),
		h('pre', { tabindex: 0 }, valueCell(typeof value === 'object' ? value : String(value))),
	];
	const answer = await dialog(title, content, { action, danger: true, other: 'Show current value' });
	return answer === 'other' ? 'reload' : answer ? 'done' : '';
}
