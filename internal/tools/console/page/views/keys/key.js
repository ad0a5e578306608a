// The panel of one key: what all types have in common, and below it the view of the value.

import { exported, nameOf } from '../../api.js';
import { change } from '../../change.js';
import { bytes, dialog, duration, field, h, icon, notice, plural } from '../../ui.js';
import { ask } from '../values/elements.js';
import { values } from '../values/index.js';
import { usage } from './scan.js';

// marks tell by type what is about to be deleted, and whether it is still the same, without reading all of it.
export const marks = {
	string: (key) => ['GETRANGE', key, 0, 9999],
	list: (key) => ['LLEN', key],
	hash: (key) => ['HLEN', key],
	set: (key) => ['SCARD', key],
	zset: (key) => ['ZCARD', key],
	stream: (key) => ['XLEN', key],
};

const textMax = 300; // characters of a value that is about to be deleted
const lookEvery = 2000; // milliseconds between two looks at what all types have in common

let leave = new AbortController(); // of the value that is shown

// take ends what the panel shows, and returns a context for what comes next.
export function take(view) {
	leave.abort();
	leave = new AbortController();
	return view.within(leave.signal);
}

// showKey fills the panel with a key, or with nothing. changed is called when the key has another name or is gone.
export async function showKey(panel, view, key, changed) {
	let ctx = take(view);
	if (key === undefined) {
		panel.replaceChildren(h('p.empty', 'Choose a key to see its value.'));
		return;
	}
	const name = nameOf(key);
	const look = () =>
		ctx.runAll([['TYPE', key], ['PTTL', key], ['OBJECT', 'ENCODING', key], usage(key), ['PEXPIRETIME', key]]);
	const rights = ctx.on(key).catch(() => ctx); // then the server is gone, which look tells
	let [type, ttl, encoding, memory, expires] = await look().catch((error) => [error]);
	ctx = await rights;
	if (ctx.signal.aborted) {
		return;
	}
	const back = h(
		'button.plain.back',
		{ type: 'button', 'aria-label': 'Back to the keys', onclick: () => view.go('keys') },
		icon('back'),
	);
	if (type instanceof Error || type === 'none') {
		panel.replaceChildren(
			h('header', back, h('h2', name)),
			h('p.empty', type === 'none' ? 'There is no such key, or no more.' : type.message),
		);
		return;
	}

	const reload = () => nameOf(view.path[0] ?? '') === name && showKey(panel, view, key, changed);
	// They run in the context of the view: the panel may be filled anew while a dialog is open.
	const actions = {
		async rename() {
			const answer = await ask('Rename key', { to: ['New name', key, { required: true }] }, 'Rename');
			if (
				answer &&
				nameOf(answer.to) !== name &&
				(await view.try(async () => {
					if ((await view.run('RENAMENX', key, answer.to)) === 0) {
						throw new Error(`There is a key ${nameOf(answer.to)} already.`);
					}
				}))
			) {
				changed();
				view.go('keys', answer.to);
			}
		},
		async expire() {
			const now = ttl > 0 ? Math.round(ttl / 1000) : '';
			const answer = await dialog(
				'Time to live',
				[field('Seconds; empty: forever', { name: 'seconds', type: 'number', min: 1, value: now })],
				{ action: 'Set' },
			);
			const command = answer?.seconds ? ['PEXPIRE', key, answer.seconds * 1000] : ['PERSIST', key];
			// Servers before Redis 7.0 do not say when a key expires.
			const seen = expires instanceof Error ? [['TYPE', key], type] : [['PEXPIRETIME', key], expires];
			const tell = ([at]) =>
				at > 0 ? 'expires at ' + new Date(at).toLocaleString() : at === -1 ? 'lives forever' : null;
			if (answer) {
				view.try(async () => (await change(view, { key, seen: [seen], tell }, command)) && reload());
			}
		},
		async copy() {
			const text = await exported([key], view);
			const field = h('textarea', { rows: 8, readonly: true, 'aria-label': 'Commands', value: text });
			if (await dialog('The commands that make this key', field, { action: 'Copy' })) {
				await navigator.clipboard.writeText(text);
				notice('Copied.');
			}
		},
		async remove() {
			const mark = marks[type]?.(key) ?? ['TYPE', key];
			const [now, content] = await view.runAll([['TYPE', key], mark]);
			if (now !== type) {
				reload(); // to another type, or to nothing
				return;
			}
			const seen = [[['TYPE', key], type], ...(content instanceof Error ? [] : [[mark, content]])];
			const text = (content) =>
				typeof content === 'number' ? plural(content, 'element') : String(content).slice(0, textMax);
			const question = [
				h('p', h('code', name), ' and its value will be gone:'),
				h('pre', { tabindex: 0 }, content instanceof Error ? type : text(content)),
			];
			if (!(await dialog('Delete this key?', question, { action: 'Delete', danger: true }))) {
				return;
			}
			const tell = ([now, content]) => (now === 'none' ? null : now === type ? text(content) : now);
			const result = await change(view, { key, seen, tell }, ['DEL', key]);
			if (result === 'done') {
				notice(name + ' is deleted.');
				changed();
				view.go('keys');
			} else if (result) {
				reload();
			}
		},
	};
	const button = (command, text, action) =>
		ctx.may(command) && h('button', { type: 'button', onclick: action }, text);
	const value = values.find((v) => v.type === type);
	const body = h('div.body');
	const about = h('p.about');
	const describe = () =>
		about.replaceChildren(
			...[
				h('span.type.' + type, value?.title ?? type),
				h('span', ttl > 0 ? 'expires in ' + duration(ttl / 1000) : 'lives forever'),
				typeof memory === 'number' && h('span', bytes(memory)),
				typeof encoding === 'string' && h('span', encoding),
			].filter(Boolean),
		);
	describe();
	panel.replaceChildren(
		h(
			'header',
			back,
			h('h2', name),
			h(
				'div.actions',
				h('button', { type: 'button', onclick: reload }, 'Refresh'),
				h('button', { type: 'button', onclick: () => view.try(actions.copy) }, 'As commands'),
				button('PEXPIRE', 'Time to live', actions.expire),
				button('RENAMENX', 'Rename', actions.rename),
				button('DEL', 'Delete', () => view.try(actions.remove)),
			),
		),
		about,
		body,
	);
	if (value) {
		ctx.try(() => value.mount(body, ctx, key, reload));
	} else {
		body.append(h('p.empty', `Values of type ${type} cannot be shown yet.`));
	}
	await ctx.pause(lookEvery);
	ctx.every(lookEvery, async () => {
		const [now, ...rest] = await look();
		if (now !== type) {
			reload(); // it is gone, or another one
			return;
		}
		[ttl, encoding, memory, expires] = rest;
		describe();
	});
}
