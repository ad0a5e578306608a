// The sizes of keys, and how much of them is in a tier.

import { bytes } from '../../ui.js';

export const samples = 20_000; // elements measured per key; the server's default of five may miss large ones

let hasWithCold; // whether the server has the option WITHCOLD; undefined until a reply has shown that

// measure returns {size, cold} for each key, where cold is the part of size that is in a tier. The result is null for a
// missing key, and undefined for one that the user may not measure.
/** @param {Context} ctx */
export async function measure(ctx, keys) {
	const usage = (key, withCold) => ['MEMORY', 'USAGE', key, 'SAMPLES', samples, ...(withCold ? ['WITHCOLD'] : [])];
	if (hasWithCold === undefined && keys.length > 0) {
		const [{ error }] = await ctx.settle([usage(keys[0], true)]);
		hasWithCold = error ? (error.message === 'ERR syntax error' ? false : undefined) : true;
	}
	const commands = keys.map((key) => usage(key, hasWithCold));
	return (await ctx.runOptional(commands)).map((reply) => {
		const [memory, cold = 0] = [reply].flat();
		return typeof memory === 'number' ? { size: memory + cold, cold } : reply;
	});
}

// sizeText formats a result of measure. It returns '' if the size is unknown.
export const sizeText = (found) => (found?.size ? bytes(found.size) + (found.cold ? ', cold' : '') : '');
