// What the panels of values that have many elements share: a table that is read piece by piece, and dialogs for strings
// that need not be text.

import { Bytes, Cut } from '../../api.js';
import { change as changeSeen } from '../../change.js';
import { openButton } from './open.js';
import { bytes, count, dialog, field, h, inUse, nouns, plural, table } from '../../ui.js';

export const portion = 200; // elements that are read at a time
const cellMax = 2000; // characters of an element that the table shows
const partMax = 8192; // bytes of an element that are read for that
const wholeMax = 1 << 20; // bytes of an element that can be edited
const refreshEvery = 3000; // milliseconds

// elements is a table of rows. columns are those of table, buttons(row) what stands at the end of a row, id(row) the
// text by which rows are told apart, for scans return some twice. Call show with a function that reads a piece: it gets
// null, and later what it returned as next, and returns [rows, next], with null behind the last piece. total asks for the
// number of all elements. What others write appears by itself while only the first piece is shown.
export function elements(ctx, { noun, columns, buttons, id = same, tools, live = true }) {
	const end = buttons ? [{ title: '', cell: (row) => h('div.actions', buttons(row)) }] : [];
	const list = table([...columns, ...end], { label: nouns(noun) });
	const state = h('span.muted', { role: 'status' });
	const more = h('button', { type: 'button', onclick: () => ctx.try(go) }, 'Read more');
	let reading = null; // {read, rows, next, total, pieces, pending}

	// go reads the next piece. It waits for one that is being read, by a refresh for example, or both would be the same.
	function go() {
		const mine = reading;
		const before = mine.pending;
		mine.pieces++;
		mine.pending = (async () => {
			await before?.catch(() => {}); // its caller has shown the error
			if (mine.next !== null || mine.rows.size === 0) {
				await readPiece(mine);
			}
		})();
		return mine.pending;
	}

	async function readPiece(mine) {
		const enough = mine.rows.size + portion / 2;
		const total = await mine.total?.();
		do {
			const [rows, next] = await mine.read(mine.next);
			rows.forEach((row) => mine.rows.set(id(row), row));
			mine.next = next;
		} while (mine === reading && mine.next !== null && mine.rows.size < enough);
		if (mine !== reading) {
			return;
		}
		list.show([...mine.rows.values()]);
		const { size } = mine.rows;
		more.hidden = mine.next === null;
		state.textContent =
			more.hidden || total === undefined
				? plural(size, noun) + (more.hidden ? '' : ' so far')
				: `${count(size)} of ${plural(total, noun)}`;
	}

	ctx.every(refreshEvery, async () => {
		const isLong = (row) => row.some((part) => part instanceof Cut); // which is too much to be read again and again
		if (live && reading?.pieces === 1 && !inUse() && ![...reading.rows.values()].some(isLong)) {
			await show(reading.read, reading.total);
		}
	});

	const el = h('div.elements', list.el, h('div.actions', state, more, tools));
	const show = (read, total) => {
		reading = { read, total, rows: new Map(), next: null, pieces: 0 };
		return go();
	};
	return { el, show };
}

// Of long strings the beginning does not tell whether they are the same.
const same = ([first]) => (first instanceof Cut ? first : String(first));

// brief is a context for reading elements, of which a table shows the beginning.
export const brief = (ctx) => ctx.keeping(partMax);

// whole returns an element as look reads it, if value is only its beginning; undefined if it is too long to be edited.
export async function whole({ view }, value, look) {
	if (!(value instanceof Cut)) {
		return value;
	}
	let found;
	await view.try(async () => {
		if (value.length > wholeMax) {
			throw new Error(`With ${count(value.length)} bytes it is too long to be edited here.`);
		}
		found = await view.run(...look);
	});
	return found;
}

// shown is a string in a table.
export function shown(value) {
	const text = String(value ?? '');
	const all = value instanceof Cut && h('span.muted', ` ${bytes(value.length)} in all`);
	const long = h('span.long', text.length > cellMax ? text.slice(0, cellMax) + '…' : text, all);
	return [long, openButton(value)];
}

// offer is a button of a row, for those who may run its command. about tells screen readers which row it is.
export const offer = (ctx, command, text, about, onclick) =>
	ctx.may(command) &&
	h('button.plain', { type: 'button', 'aria-label': `${text} ${String(about).slice(0, 100)}`, onclick }, text);

// changes are two functions that change a value and show it anew: change(...command), and replace(look, reply, command) for
// a part of which the visitor has seen something, see change.js. They belong to the view, since the panel may be filled
// anew while a dialog is open.
export function changes({ view }, key, reload) {
	const change = async (...command) => (await view.try(() => view.run(...command))) && reload();
	const replace = (look, reply, command, check) =>
		view.try(async () => (await changeSeen(view, { key, seen: [[look, reply]], check }, command)) && reload());
	return { change, replace };
}

// sure asks before something is lost.
export const sure = (title, what, action = 'Delete') =>
	dialog(title, h('p', h('code', String(what).slice(0, 300)), ' will be gone.'), { action, danger: true });

// A text field keeps neither bytes that are not UTF-8 nor most control characters, and a field of one line no ends of
// lines: strings with them are written with escapes such as \x00, and read back in the same way.
const keeps = (value, isLine) =>
	typeof value === 'string' && !(isLine ? /[\0-\x08\x0a-\x1f\x7f]/ : /[\0-\x08\x0b-\x1f\x7f]/).test(value);

export const toField = (value, isLine) =>
	keeps(value, isLine) ? value : String(value instanceof Bytes ? value : new Bytes(new TextEncoder().encode(value)));

// fromField returns what a field has that was filled with toField(before, isLine).
export function fromField(text, before, isLine) {
	if (text === toField(before, isLine)) {
		return before;
	}
	return keeps(before, isLine) ? text : Bytes.parse(text);
}

// ask opens a dialog for strings of the server, and returns them by name, or null. fields are {name: [label, value,
// attributes]}; those with attributes have one line.
export async function ask(title, fields, action = 'Save') {
	const all = Object.entries(fields).map(([name, [label, value = '', attributes]]) => {
		const before = value instanceof Bytes ? value : String(value);
		return { name, label, before, attributes, isLine: Boolean(attributes) };
	});
	const inputs = all.map(({ name, label, before, attributes, isLine }) => {
		const common = { name, spellcheck: 'false', value: toField(before, isLine) };
		return isLine
			? field(label, { ...common, ...attributes })
			: field(label, {}, h('textarea', { rows: 5, ...common }));
	});
	const answer = await dialog(title, inputs, { action });
	return (
		answer &&
		Object.fromEntries(all.map(({ name, before, isLine }) => [name, fromField(answer[name], before, isLine)]))
	);
}

// filter is a field for a pattern of elements. changed is called with it: '*' if nothing is wanted in particular.
export function filter(label, changed) {
	const input = h('input', { type: 'search', placeholder: label, 'aria-label': label, autocomplete: 'off' });
	const submit = (event) => {
		event.preventDefault();
		const text = input.value.trim();
		changed(/[*?[]/.test(text) ? text : `*${text}*`);
	};
	return h('form.filter', { onsubmit: submit }, input, h('button', 'Find'));
}
