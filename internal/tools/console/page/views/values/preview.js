// Tables fetch only the prefix of a long element, and the rest when an action needs it.

import { Truncated, dataOf } from '../../api.js';

const previewBytes = 8192;
const readers = new WeakMap(); // for each Truncated, a function that returns the strings that may be its whole value

// forPreview returns a context that fetches only the prefix of long elements.
/** @param {Context} ctx */
export const forPreview = (ctx) => ctx.withTruncation(previewBytes);

// scalars returns the strings and numbers of a reply.
const scalars = (reply) => (reply instanceof Map || Array.isArray(reply) ? [...reply].flatMap(scalars) : [reply]);

// readPreviews returns the replies to commands with truncated elements, which fullValue can complete. readOne(i, all)
// may return a command that reads less than the whole page for element i of a flattened reply.
/**
 * @param {Context} ctx
 * @param {(i: number, all: unknown[]) => unknown[] | false} [readOne]
 */
export async function readPreviews(ctx, commands, readOne) {
	const replies = await forPreview(ctx).runAll(commands);
	const remember = (command) => (value, i, all) => {
		if (value instanceof Truncated) {
			readers.set(value, async () => {
				const found = scalars(
					await ctx.view.withTruncation(value.length).run(...(readOne?.(i, all) || command)),
				);
				return [found[i], ...found]; // the position tells apart the elements that begin alike
			});
		}
	};
	replies.forEach((reply, n) => scalars(reply).forEach(remember(commands[n])));
	return replies;
}

// readPreview is readPreviews for one command.
export const readPreview = async (ctx, command, readOne) => (await readPreviews(ctx, [command], readOne))[0];

// fullValue returns the whole of an element of readPreview, which must not be longer than limit bytes.
export async function fullValue(value, limit = Infinity) {
	if (!(value instanceof Truncated)) {
		return value;
	}
	if (value.length > limit) {
		throw new Error(`This value is too long to edit here (${value.length.toLocaleString('en')} bytes).`);
	}
	const prefix = dataOf(value.prefix);
	const matches = (data) => data.length === value.length && prefix.every((byte, i) => byte === data[i]);
	const found = (await readers.get(value)?.())?.find((other) => matches(dataOf(other)));
	if (found === undefined) {
		throw new Error('Another client changed this value after it was displayed. Click Refresh.');
	}
	return found;
}
