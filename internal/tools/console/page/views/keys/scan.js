// Reading the names of keys step by step. The console's side takes care that the server has time for others.

import { decode, nameOf, scan as look } from '../../api.js';

const stepMost = 1000; // keys after which a step ends
const stepMeasured = 10_000; // if they are measured, since then more is done with them on the way

// usage asks for the size of a key. Up to so many elements each is measured: five, as servers do by themselves, may miss
// the large ones.
export const samples = 20_000;
export const usage = (key) => ['MEMORY', 'USAGE', key, 'SAMPLES', samples];

// scan yields the names of all keys that match, of all masters: {keys, sizes, node, looked}. looked is how many keys the
// server has looked at for it, roughly; sizes are null where they are not known, and there only if they are wanted. A key
// may come twice.
export async function* scan(ctx, pattern, { type = '', sizes = false } = {}) {
	for (const node of await ctx.masters()) {
		let cursor = '0';
		do {
			const asked = {
				db: ctx.db,
				node,
				cursor,
				pattern: pattern || '*',
				type,
				sizes,
				most: sizes ? stepMeasured : stepMost,
			};
			const found = await look(asked, ctx.signal);
			cursor = found.cursor;
			const measured = found.sizes.map((size) => (typeof size === 'number' ? size : null));
			yield { keys: found.keys.map(decode), sizes: measured, node, looked: found.looked };
		} while (cursor !== '0');
	}
}

// Scan passes over the keyspace once, in as many calls of more as the visitor wants.
export class Scan {
	constructor(ctx, pattern, type) {
		this.ctx = ctx;
		this.steps = scan(ctx, pattern, { type });
		this.keys = new Map(); // by name
		this.looked = 0;
		this.done = false;
	}

	add(key) {
		this.keys.set(nameOf(key), key);
	}

	// more goes on until it has found so many keys more, or all, or signal is aborted. It calls progress after each step.
	async more(wanted, signal, progress) {
		const enough = this.keys.size + wanted;
		while (!this.done && this.keys.size < enough && !signal.aborted) {
			const { value, done } = await this.steps.next();
			this.done = done;
			value?.keys.forEach((key) => this.add(key));
			this.looked += value?.looked ?? 0;
			progress();
		}
	}
}
