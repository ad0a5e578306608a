// The keys of a database: a tree of their names, found by pattern, and beside it the value of the one that was chosen.

import { Bytes, ReplyError, nameOf } from '../api.js';
import { bytes, count, duration, h, plural } from '../ui.js';
import { createKey } from './keys/create.js';
import { showMany } from './keys/many.js';
import { Scan, usage } from './keys/scan.js';
import { Tree } from './keys/tree.js';
import { showKey } from './keys/key.js';
import { values } from './values/index.js';

const portion = 5000; // keys that are read without being asked for more

// orders are what keys are sorted by, the least first; without one they are a tree of names.
const orders = {
	'By name': null,
	'Largest first': ({ memory }) => -(memory ?? 0),
	'Expiring first': ({ ttl }) => (ttl > 0 ? ttl : Number.MAX_VALUE),
};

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
		...values.flatMap(({ read, create, uses }) => [read, create.command, ...uses]),
	],

	mount(el, ctx) {
		const details = new Details(ctx, () => tree.draw());
		const tree = new Tree({ open: (key) => ctx.go('keys', key), details: (keys) => details.of(keys) });
		const pattern = h('input', {
			type: 'search',
			name: 'pattern',
			placeholder: 'Find: user:* or a part of the name',
			'aria-label': 'Pattern',
			autocomplete: 'off',
			spellcheck: 'false',
		});
		const type = h(
			'select',
			{ name: 'type', 'aria-label': 'Type', onchange: () => search() },
			h('option', { value: '' }, 'All types'),
			values
				.filter(({ read }) => ctx.may(read))
				.map((value) => h('option', { value: value.type }, value.title ?? value.type)),
		);
		const order = h(
			'select',
			{ name: 'order', 'aria-label': 'Order', onchange: () => show() },
			Object.keys(orders).map((name) => h('option', name)),
		);
		const state = h('span', { role: 'status' });
		const more = h('button', { type: 'button', onclick: () => read() }, 'Read more');
		const stop = h('button', { type: 'button', onclick: () => reading.abort() }, 'Stop');
		const create = async () => {
			const key = await createKey(ctx, tree.prefix);
			if (key !== null) {
				search();
				ctx.go('keys', key);
			}
		};
		const many = () => {
			el.classList.add('chosen');
			const folder = tree.prefix && quote(tree.prefix) + '*';
			const what = { pattern: glob(pattern.value) || folder, type: type.value };
			showMany(panel, ctx, what, { changed: search, close: () => ctx.onpath(ctx.path) });
		};
		const tools = h(
			'div.actions',
			values.some((value) => ctx.may(value.create.command)) &&
				h('button', { type: 'button', onclick: create }, 'New key'),
			h('button', { type: 'button', onclick: many }, 'Many keys'),
		);
		const panel = h('section.card.value', { 'aria-label': 'Value' });
		const find = h(
			'form.find',
			{ role: 'search', onsubmit: (event) => (event.preventDefault(), search()) },
			pattern,
			type,
			order,
		);
		el.append(
			h(
				'div.browser',
				h(
					'section.card.names',
					{ 'aria-label': 'Names' },
					find,
					tree.el,
					h('footer', state, more, stop, tools),
				),
				panel,
			),
		);

		let scan;
		let total = null;
		let reading = new AbortController();
		let searching = new AbortController();

		function search() {
			reading.abort();
			searching.abort();
			searching = new AbortController();
			scan = new Scan(ctx.within(searching.signal), glob(pattern.value), type.value);
			details.clear();
			findExact(pattern.value);
			read();
		}

		// findExact opens the key that has the name which was typed, however long it takes to find others like it.
		async function findExact(typed) {
			const mine = scan;
			const names = [typed, typed.trim(), typed.includes('\\') && Bytes.parse(typed)].filter(Boolean);
			if (names.length === 0) {
				return;
			}
			await ctx.try(async () => {
				const types = await ctx.runAll(names.map((name) => ['TYPE', name]));
				const key = names.find((_, i) => typeof types[i] === 'string' && types[i] !== 'none');
				if (key !== undefined && mine === scan && (!type.value || types.includes(type.value))) {
					scan.add(key);
					ctx.go('keys', key);
				}
			});
		}

		async function read() {
			const mine = (reading = new AbortController());
			const current = scan;
			let drawn = 0;
			const progress = (last) => {
				if (current === scan && (last || performance.now() - drawn > 200)) {
					show(last);
					drawn = performance.now();
					tell(!last);
				}
			};
			await current.ctx.try(() => current.more(portion, mine.signal, () => progress(false)));
			progress(true);
		}

		// show draws the names as a tree, or, once all were read, the keys in another order.
		async function show(last = true) {
			const by = orders[order.value];
			const current = scan;
			if (!by) {
				tree.show(scan.keys.values());
			} else if (last) {
				await ctx.try(async () => {
					const sorted = await details.sort([...scan.keys.values()], by);
					if (current === scan && by === orders[order.value]) {
						tree.list(sorted);
					}
				});
			}
		}

		function tell(busy) {
			const of =
				scan.done || total === null
					? ''
					: `, looked at ${count(Math.min(scan.looked, total))} of ${count(total)}`;
			state.textContent = plural(scan.keys.size, 'key') + of;
			more.hidden = busy || scan.done;
			stop.hidden = !busy;
		}

		ctx.onpath = ([key]) => {
			el.classList.toggle('chosen', key !== undefined);
			tree.choose(key);
			showKey(panel, ctx, key, () => search());
		};
		ctx.try(async () => {
			total = await ctx.size();
		});
		search();
		ctx.onpath(ctx.path);
	},
};

// glob is the pattern for what somebody has typed, which may be a part of a name.
function glob(typed) {
	const text = typed.trim();
	return /[*?[]/.test(text) || !text ? text : `*${text}*`;
}

// quote is the pattern for a text.
const quote = (text) => text.replace(/[*?[\]\\]/g, '\\$&');

// Details are type, time to live and size of the keys that can be seen. They are asked for once, together.
class Details {
	constructor(ctx, arrived) {
		this.ctx = ctx;
		this.arrived = arrived;
		this.clear();
	}

	clear() {
		this.known = new Map(); // by text of the key: {type, ttl, memory}, or null while it is asked for
	}

	of(keys) {
		clearTimeout(this.timer); // whoever scrolls fast does not need what flies past
		const unknown = keys.filter((key) => !this.known.has(nameOf(key)));
		if (unknown.length > 0) {
			this.timer = setTimeout(() => this.ask(unknown), 80);
		}
		return new Map(keys.map((key) => [key, describe(this.known.get(nameOf(key)))]));
	}

	// sort asks for what is not known yet, in pieces.
	async sort(keys, by) {
		const unknown = keys.filter((key) => !this.known.get(nameOf(key)));
		for (let i = 0; i < unknown.length; i += portion / 5) {
			await this.ask(unknown.slice(i, i + portion / 5));
		}
		const value = (key) => by(this.known.get(nameOf(key)) ?? {});
		return keys.toSorted((a, b) => value(a) - value(b));
	}

	async ask(keys) {
		const { known } = this;
		keys.forEach((key) => known.set(nameOf(key), null));
		await this.ctx.try(async () => {
			const size = this.ctx.may('MEMORY USAGE');
			const commands = keys.flatMap((key) => [['TYPE', key], ['PTTL', key], ...(size ? [usage(key)] : [])]);
			const replies = await this.ctx.runAll(commands);
			const each = size ? 3 : 2;
			keys.forEach((key, i) => {
				const [type, ttl, memory] = replies
					.slice(i * each, (i + 1) * each)
					.map((r) => (r instanceof ReplyError ? null : r));
				known.set(nameOf(key), { type, ttl, memory });
			});
		});
		this.arrived();
	}
}

function describe(found) {
	if (!found) {
		return null;
	}
	const { type, ttl, memory } = found;
	return [
		ttl > 0 && h('span.ttl', { title: 'Time to live' }, duration(ttl / 1000)),
		memory !== null && memory !== undefined && h('span.size', bytes(memory)),
		h('span.type.' + (type ?? 'none'), type === 'ReJSON-RL' ? 'JSON' : (type ?? '?')),
	];
}
