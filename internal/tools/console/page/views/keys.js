// The keys view: a searchable tree of key names, and a panel with the value of the selected key.

import { attempt } from '../action.js';
import { Bytes, displayName } from '../api.js';
import { refreshNow } from '../refresh.js';
import { button, count, duration, form, h, plural, select } from '../ui.js';
import { createKey } from './keys/create.js';
import { showBulkActions } from './keys/bulk.js';
import { escapeGlob, glob, Scan } from './keys/scan.js';
import { measure, sizeText } from './keys/sizes.js';
import { Tree } from './keys/tree.js';
import { showKey } from './keys/key.js';
import { typeTitle, values } from './values/index.js';

const batchSize = 5000; // keys loaded before the user must ask for more
const detailsInterval = 30_000; // milliseconds between refreshes of the visible keys, unless the user writes

// Sort keys for each order, ascending. null shows the tree of names.
const orders = {
	'By name': null,
	'Largest first': ({ memory }) => -(memory?.size ?? 0),
	'Expiring first': ({ ttl }) => (ttl > 0 ? ttl : Number.MAX_VALUE),
};

/** @type {View} */
export default {
	name: 'keys',
	title: 'Keys',
	icon: 'keys',
	needs: ['SCAN', 'TYPE'],
	uses: [
		'MEMORY USAGE',
		'DEL',
		'RENAMENX',
		'PEXPIRE',
		'PERSIST',
		'OBJECT ENCODING',
		'DBSIZE',
		'UNLINK',
		'RESTORE',
		...values.flatMap(({ read, create, uses }) => [read, create.command, ...uses]),
	],

	mount(el, ctx) {
		const names = ctx.withStatus();
		const details = new Details(ctx, () => tree.draw());
		const tree = new Tree({ open: (key) => ctx.go('keys', key), details: (keys) => details.forKeys(keys) });
		const pattern = h('input', {
			type: 'search',
			name: 'pattern',
			placeholder: 'Part of a name, or a pattern with *',
			'aria-label': 'Pattern',
			autocomplete: 'off',
			spellcheck: 'false',
		});
		const types = values.filter(({ read }) => ctx.may(read)).map(({ type }) => [type, typeTitle(type)]);
		const type = select({ name: 'type', 'aria-label': 'Type', onchange: () => search() }, [
			['', 'All types'],
			...types,
		]);
		const order = select(
			{ name: 'order', 'aria-label': 'Order', onchange: () => attempt(show) },
			Object.keys(orders),
		);
		const state = h('span', { role: 'status' });
		const more = button('Load more', read);
		const stop = button('Stop', () => loading.abort());
		const changed = () => {
			search();
			refreshNow();
		};
		const create = () =>
			createKey(ctx, tree.prefix, (key) => {
				changed();
				ctx.go('keys', key);
			});
		const openBulkActions = () => {
			el.classList.add('chosen');
			// A search for shop: also finds workshop:1, which is too much to suggest for a deletion.
			const suggested = pattern.value.trim()
				? glob(pattern.value, '')
				: tree.prefix && escapeGlob(tree.prefix, '', '*');
			const filter = { pattern: suggested, type: type.value };
			showBulkActions(panel, ctx, filter, { changed, close: () => ctx.onpath(ctx.path) });
		};
		const tools = h(
			'div.actions',
			values.some((value) => ctx.may(value.create.command)) && button('New key', create),
			button('Bulk actions', openBulkActions),
		);
		const panel = h('section.card.value', { 'aria-label': 'Value' });
		const submit = () => {
			search();
			attempt(() => findExact(pattern.value));
		};
		const find = form('form.find', submit, { role: 'search' }, pattern, type, order);
		const footer = h('footer', state, more, stop, tools);
		const list = h('section.card.names', { 'aria-label': 'Names' }, find, names.status.el, tree.el, footer);
		el.append(h('div.browser', list, panel));

		let scan;
		let total = null;
		let loading = new AbortController();

		function search() {
			scan?.ctx.cancel();
			scan = new Scan(names.child(), glob(pattern.value), type.value);
			details.clear();
			tree.show([]);
			read();
		}

		// findExact opens the key with exactly the typed name, without waiting for the scan.
		async function findExact(typed) {
			const [started, { path }] = [scan, ctx];
			const all = [typed, typed.trim(), typed.includes('\\') && Bytes.parse(typed).simplify()].filter(Boolean);
			const types = await ctx.runOptional(all.map((name) => ['TYPE', name]));
			const key = all.find((_, i) => (type.value ? types[i] === type.value : types[i] && types[i] !== 'none'));
			const hasMovedOn = started !== scan || path !== ctx.path || document.querySelector('dialog');
			if (key !== undefined && !hasMovedOn) {
				scan.add(key);
				ctx.go('keys', key);
			}
		}

		function read() {
			const { signal } = (loading = new AbortController());
			const current = scan;
			let drawnAt = 0;
			const progress = () => {
				if (performance.now() - drawnAt > 200) {
					show(false);
					showStatus(true);
					drawnAt = performance.now();
				}
			};
			[state.textContent, more.hidden, stop.hidden] = ['', true, false];
			current.ctx.load(async () => {
				total ??= await current.ctx.keyCount();
				await current.more(batchSize, signal, progress);
				await show();
				current.ctx.signal.throwIfAborted();
				showStatus(false);
			});
		}

		// show renders the tree of names. Other orders are rendered only when loading has finished.
		async function show(last = true) {
			const by = orders[order.value];
			const current = scan;
			if (!by) {
				tree.show(scan.keys.values());
			} else if (last) {
				const sorted = await details.sort([...scan.keys.values()], by);
				if (current === scan && by === orders[order.value]) {
					tree.list(sorted);
				}
			}
		}

		function showStatus(busy) {
			const of =
				scan.done || total === null
					? ''
					: `, scanned ${count(Math.min(scan.looked, total))} of ${count(total)}`;
			state.textContent = plural(scan.keys.size, 'key') + of;
			more.hidden = busy || scan.done;
			stop.hidden = !busy;
		}

		ctx.onpath = ([key]) => {
			el.classList.toggle('chosen', key !== undefined);
			tree.select(key);
			showKey(panel, ctx, key, changed);
		};
		search();
		ctx.onpath(ctx.path);
		const period = () => (details.unknown.length > 0 ? 0 : detailsInterval);
		names.every(period, async () => {
			const { visible } = details;
			await details.fetch(visible);
			const isGone = (name) => details.known.get(name)?.type === 'none' && scan.keys.delete(name);
			const gone = visible.map(displayName).filter(isGone);
			if (gone.length > 0) {
				showStatus(!stop.hidden);
				await show();
			}
		});
	},
};

// Details caches the type, TTL and size of the visible keys, and fetches missing entries in batches.
class Details {
	/** @param {Context} ctx */
	constructor(ctx, onLoad) {
		this.ctx = ctx;
		this.onLoad = onLoad;
		this.visible = [];
		this.clear();
	}

	clear() {
		this.known = new Map(); // {type, ttl, memory} by display name
	}

	// unknown are the visible keys that have no details yet.
	get unknown() {
		return this.visible.filter((key) => !this.known.has(displayName(key)));
	}

	forKeys(keys) {
		this.visible = keys;
		return new Map(keys.map((key) => [key, describe(this.known.get(displayName(key)))]));
	}

	// sort fetches the missing details in batches and returns the keys sorted.
	async sort(keys, by) {
		const unknown = keys.filter((key) => !this.known.get(displayName(key)));
		for (let i = 0; i < unknown.length; i += batchSize / 5) {
			await this.fetch(unknown.slice(i, i + batchSize / 5));
		}
		const value = (key) => by(this.known.get(displayName(key)) ?? {});
		return keys.toSorted((a, b) => value(a) - value(b));
	}

	async fetch(keys) {
		const { known } = this;
		const [replies, sizes] = await Promise.all([
			this.ctx.runOptional(keys.flatMap((key) => ['TYPE', 'PTTL'].map((command) => [command, key]))),
			this.ctx.may('MEMORY USAGE') ? measure(this.ctx, keys) : [],
		]);
		keys.forEach((key, i) =>
			known.set(displayName(key), { type: replies[2 * i], ttl: replies[2 * i + 1], memory: sizes[i] }),
		);
		this.onLoad();
	}
}

function describe(found) {
	if (!found) {
		return null;
	}
	const { type, ttl, memory } = found;
	return [
		ttl > 0 && h('span.ttl', { title: 'Time to live' }, duration(ttl / 1000)),
		h('span.size', sizeText(memory)),
		h('span.type.' + (type ?? 'none'), typeTitle(type) ?? '?'),
	];
}
