// Shared parts of the editors for types that summarize their input, such as filters and sketches.

import { displayName, objectOf } from '../../api.js';
import { EscapeSwitch } from '../../escapes.js';
import { refreshNow } from '../../refresh.js';
import { form, h, redraw } from '../../ui.js';
import { refreshInterval } from './elements.js';

// readInfo returns the reply of a command such as BF.INFO as an object.
/** @param {Context} ctx */
export const readInfo = async (ctx, ...command) => objectOf(await ctx.run(...command));

// decimal formats a number with at most the given number of significant digits.
export function decimal(n, digits = 6) {
	const isExtreme = n !== 0 && (Math.abs(n) < 1e-4 || Math.abs(n) >= 1e15);
	return n.toLocaleString('en', { maximumSignificantDigits: digits, notation: isExtreme ? 'scientific' : undefined });
}

export const percent = (fraction) => decimal(fraction * 100, 3) + '%';

// toNumber converts a double, which is a string in RESP2.
export const toNumber = (reply) => Number(String(reply).replace('inf', 'Infinity'));

// showSummary shows the elements that render returns and keeps them up to date, below a form that runs commands on one
// item. An action is [command, button text, describe, args]. describe(reply, item) returns the text to show, and the
// optional args(item) the arguments after the key. The command must not create the key.
/** @param {Context} ctx */
export function showSummary(el, ctx, key, { noun = 'Item', actions, render }) {
	const summary = h('div.elements');
	const input = h('input', { type: 'search', name: 'item', placeholder: noun, 'aria-label': noun, required: true });
	const escapes = new EscapeSwitch();
	const result = h('p', { role: 'status' });
	const allowed = actions.filter(([command]) => ctx.may(command));

	async function run([command, , describe, args = (item) => [item]]) {
		const item = escapes.read(input);
		result.textContent = '';
		const reply = await ctx.run(command, key, ...args(item));
		result.textContent = describe([reply].flat()[0], displayName(item));
		refreshNow();
	}

	const submit = ({ submitter }) => run(allowed[submitter.value]);
	const buttons = allowed.map(([, text], i) => h('button', { value: i }, text));
	if (allowed.length > 0) {
		el.append(
			form('form.filter', submit, { autocomplete: 'off' }, escapes.add(input), buttons, escapes.el),
			result,
		);
	}
	el.append(summary);
	ctx.every(refreshInterval, async () => redraw(summary, ...[await render()].flat()));
}
