// Incremental key scanning. The console's /api/scan paces the SCAN commands.

import { Bytes, dataOf, decode, displayName, scan as scanStep } from '../../api.js';

const wildcards = dataOf('*?[]\\');
const star = wildcards[0];

// escapeGlob returns the pattern that matches value literally, between the patterns before and after.
/** @param {Key} value */
export function escapeGlob(value, before, after) {
	const escaped = [...dataOf(value)].flatMap((byte) => (wildcards.includes(byte) ? [wildcards.at(-1), byte] : byte));
	return new Bytes(Uint8Array.from([...dataOf(before), ...escaped, ...dataOf(after)])).simplify();
}

// glob converts search input to a pattern. Input without an asterisk is a literal part of a name.
/** @param {Key} typed */
export function glob(typed, before = '*') {
	const value = typeof typed === 'string' ? typed.trim() : typed;
	return dataOf(value).includes(star) ? value : escapeGlob(value, value ? before : '', '*');
}

// scan yields batches of about most matching keys from all masters: {keys, node, looked}. looked is the approximate
// number of keys scanned. Keys may repeat. With findHidden, hasHidden is true if the server has withheld names.
/**
 * @param {Context} ctx
 * @returns {AsyncGenerator<{keys: Key[], node: string, looked: number, hasHidden: boolean}, undefined>}
 */
export async function* scan(ctx, pattern, { type = '', most = 1000, findHidden = false } = {}) {
	for (const node of await ctx.masters()) {
		let cursor = '0';
		do {
			const params = { db: ctx.db, node, cursor, pattern: pattern || '*', type, most, findHidden };
			const found = await scanStep(params, ctx.signal);
			cursor = found.cursor;
			yield { ...found, keys: found.keys.map(decode), node };
		} while (cursor !== '0');
	}
}

// placement returns a text that changes whenever a scan may miss keys: when another process becomes a master, or when
// keys move between masters.
/** @param {Context} ctx */
export async function placement(ctx) {
	const describe = async (node) => {
		const at = ctx.forNode(node);
		const [info, nodes] = await at.runOptional([
			['INFO', 'server'],
			['CLUSTER', 'NODES'],
		]);
		const own = String(nodes).match(/^.* myself,.*$/m)?.[0] ?? '';
		const slots = own.split(' ').slice(8);
		const counts = [...own.matchAll(/\[(\d+)->-/g)].map(([, slot]) => ['CLUSTER', 'COUNTKEYSINSLOT', slot]);
		const unmoved = await at.runOptional(counts);
		return [node, String(info).match(/^run_id:\w+/m), slots, unmoved].join(' ');
	};
	return (await Promise.all((await ctx.masters()).map(describe))).sort().join('\n');
}

// Scan is a resumable pass over the keyspace.
export class Scan {
	/** @param {Context} ctx */
	constructor(ctx, pattern, type) {
		this.ctx = ctx;
		this.keys = new Map(); // by display name
		this.restart = () => Object.assign(this, { steps: scan(ctx, pattern, { type }), looked: 0 });
		this.steps = scan(ctx, pattern, { type });
		this.looked = 0;
		this.done = false;
	}

	add(key) {
		this.keys.set(displayName(key), key);
	}

	// more scans until it has found wanted more keys, the scan ends, or signal is aborted. It calls progress after each
	// step.
	async more(wanted, signal, progress) {
		const enough = this.keys.size + wanted;
		while (!this.done && this.keys.size < enough && !signal.aborted) {
			const { value, done } = await this.steps.next().catch((error) => {
				this.restart(); // a generator that has thrown would report the end
				throw error;
			});
			this.done = done;
			value?.keys.forEach((key) => this.add(key));
			this.looked += value?.looked ?? 0;
			progress();
		}
	}
}
