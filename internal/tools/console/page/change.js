// Changing what the visitor has seen, but not what somebody else has made of it since.

import { runIf } from './api.js';
import { dialog, h } from './ui.js';

const tellMax = 2000; // characters of a value

// last is the last string or number of replies, null if there is none any more.
const last = (now) => now.flat(Infinity).at(-1);

// change runs a command if others still have the replies that the visitor has seen: seen is [[command, reply], ...],
// without maps in the replies. Else the visitor hears what is there now, which tell makes of the replies, and decides.
//
// It returns 'done', or 'look' if the visitor wants to see the new value, or '' if nothing is to happen. key is what
// the command changes, null if that is no key.
export async function change(ctx, { key, seen, tell = last, check = () => {} }, command) {
	const { replies, now, unsure } = await runIf([command], { key, seen }, ctx);
	const failed = replies?.find((reply) => reply instanceof Error);
	if (failed) {
		throw failed;
	}
	if (replies) {
		replies.forEach(check);
		return 'done';
	}
	const value = now && tell(now);
	const gone = value === null || value === undefined;
	if (!unsure && gone && command[0] === 'DEL') {
		return 'done'; // by somebody else
	}
	const text = String(value);
	const title = unsure
		? 'Has somebody else changed it?'
		: gone
			? 'It is gone by now'
			: 'Something else is there by now';
	const what = unsure
		? h('p', 'That cannot be found out: ', h('code', unsure))
		: gone
			? h('p', 'Somebody else has deleted it since it was shown.')
			: [
					h('p', 'It is not what you have seen:'),
					h('pre', { tabindex: 0 }, text.length > tellMax ? text.slice(0, tellMax) + '…' : text),
				];
	const answer = await dialog(title, what, { action: 'Change it anyway', danger: true, other: 'Show what is there' });
	if (answer === 'other') {
		return 'look';
	}
	if (!answer) {
		return '';
	}
	check(await ctx.run(...command));
	return 'done';
}
