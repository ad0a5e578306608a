// Shared parts of the collection editors: a paged table, its cells and buttons, and writes.

import { Truncated, displayName } from '../../api.js';
import { checkedWrite, checkEffect } from '../../checked-write.js';
import { EscapeSwitch } from '../../escapes.js';
import { refreshNow } from '../../refresh.js';
import { button, count, form, h, plural, pluralize, table } from '../../ui.js';
import { glob } from '../keys/scan.js';
import { forPreview, fullValue } from './preview.js';
import { confirmDelete } from './prompt.js';
import { valueCell } from './viewer.js';

export const pageSize = 200; // elements per request
const searchSize = 1000; // elements that one request searches for a pattern
const maxPolledRequests = 2;
export const maxEditableBytes = 1 << 20; // size limit in bytes for editing an element
export const refreshInterval = 3000; // in milliseconds

// pagedTable returns a table that loads its rows page by page: {el, show}. columns are as for table. buttons(row)
// returns a row's actions. id(row) identifies a row, because scans may return duplicates.
//
// show(read, total) starts loading. read(cursor) gets null for the first page and returns [rows, next cursor], with a
// null cursor after the last page. total() returns the number of elements. The table is read again after a write and,
// if live is set, periodically while that is cheap.
/**
 * @param {Context} ctx
 * @param {{noun: string, columns: Column[], buttons?(row), id?(row), tools?: unknown, live?: boolean}} options
 */
export function pagedTable(ctx, { noun, columns, buttons, id = firstCell, tools, live = true }) {
	const end = buttons ? [{ title: '', cell: (row) => h('div.actions', buttons(row)) }] : [];
	const list = table([...columns, ...end], { label: pluralize(noun) });
	const state = h('span.muted', { role: 'status' });
	const more = button('Load more', () => (wanted++, refreshNow()), { hidden: true });
	let wanted = 1; // pages
	let reading = ctx.child();

	// readPages reads from where load has stopped, until it has the wanted pages.
	async function readPages(load, read, signal) {
		do {
			const enough = load.rows.size + pageSize / 2;
			do {
				const [rows, next] = await read(load.next);
				signal.throwIfAborted();
				rows.forEach((row) => load.rows.set(id(row), row));
				load.next = next;
				load.requests++;
				if (list.el.hidden) {
					state.textContent = `Searching: ${plural(load.rows.size, noun)} after ${plural(load.requests, 'step')} …`;
				}
			} while (load.next !== null && load.rows.size < enough);
		} while (++load.pages < wanted && load.next !== null);
	}

	function show(read, total) {
		reading.cancel();
		const { signal } = (reading = ctx.child());
		[wanted, list.el.hidden, more.hidden, state.textContent] = [1, true, true, ''];
		let load = null;
		let period = Infinity;
		reading.every(
			() => period,
			async () => {
				if (!load?.next || load.pages >= wanted) {
					load = { rows: new Map(), next: null, pages: 0, requests: 0 };
				}
				const all = await total?.();
				await readPages(load, read, signal);
				const rows = [...load.rows.values()];
				const isLong = rows.flat(Infinity).some((part) => part instanceof Truncated);
				period =
					live && wanted === 1 && load.requests <= maxPolledRequests && !isLong ? refreshInterval : Infinity;
				list.show(rows);
				[list.el.hidden, more.hidden] = [false, load.next === null];
				state.textContent =
					more.hidden || all === undefined
						? plural(rows.length, noun) + (more.hidden ? '' : ' so far')
						: `${count(rows.length)} of ${plural(all, noun)}`;
				state.append(live && period === Infinity ? ' (not updated automatically)' : '');
			},
		);
	}

	return { el: h('div.elements', list.el, h('div.actions', state, more, tools)), show };
}

// Truncated strings are compared by identity, because equal prefixes do not imply equal strings.
const firstCell = ([first]) => (first instanceof Truncated ? first : displayName(first));

// valueColumn is the column for the string at index i of each row.
export const valueColumn = (title, i) => ({ title, cell: (row) => valueCell(row[i]), sortBy: (row) => String(row[i]) });

// keyButton returns a button that opens a key.
/** @param {Context} ctx */
export const keyButton = (ctx, key) => button(displayName(key), () => ctx.go('keys', key), { class: 'plain key' });

// tool returns a button if the user may run command.
/** @param {Context} ctx */
export const tool = (ctx, command, text, action, attributes = {}) =>
	ctx.may(command) && button(text, action, attributes);

// rowButton is the tool for a row. rowName identifies the row for screen readers.
export const rowButton = (ctx, command, text, rowName, action) =>
	tool(ctx, command, text, action, { class: 'plain', 'aria-label': `${text} ${displayName(rowName).slice(0, 100)}` });

// writers returns functions that write to a key. They throw errors, and the refusal of checkEffect. They use the view's
// context, because the panel may be replaced while a dialog is open.
/** @param {Context} ctx */
export function writers({ view, type }, key) {
	// write runs a command that cannot create the key.
	const write = async (command, refusal) => checkEffect([await view.run(...command)], refusal);

	// extend runs a command that would create the key, only if that still exists.
	const extend = (command, refusal) => checkedWrite(view, { key, type, refusal }, command);

	// replace runs commands if readCommand still returns reply. See checkedWrite for options and the result.
	function replace(readCommand, reply, commands, options = {}) {
		const ctx = reply instanceof Truncated ? forPreview(view) : view;
		return checkedWrite(ctx, { key, type, seen: [[readCommand, reply]], ...options }, ...commands);
	}

	// add runs command, which would overwrite an element, only if readCommand finds none.
	async function add(noun, readCommand, command) {
		if ((await forPreview(view).run(...readCommand)) !== null) {
			throw new Error(`This ${noun} already exists.`);
		}
		return replace(readCommand, null, [command]);
	}

	// remove deletes an element with a command such as SREM, if the user confirms that, and reports whether it did.
	async function remove(noun, command, preview) {
		const element = await fullValue(preview);
		const isMeant = await confirmDelete(`Delete this ${noun}?`, element);
		if (isMeant) {
			await write([command, key, element], `The ${noun} was already deleted.`);
		}
		return Boolean(isMeant);
	}

	return { write, extend, replace, add, remove };
}

// scanFilter shows the elements of a hash or a set in list, and returns a form that searches them. total is as for
// list.show, and read(cursor, options) returns [next cursor, rows].
export function scanFilter(label, list, read, total) {
	const escapes = new EscapeSwitch();
	const input = escapes.add(h('input', { type: 'search', placeholder: label, 'aria-label': label }));
	const show = () => {
		const options = ['MATCH', glob(escapes.read(input)), 'COUNT', input.value ? searchSize : pageSize];
		const readStep = async (cursor) => {
			const [next, rows] = await read(cursor ?? '0', options);
			return [rows, next === '0' ? null : next];
		};
		list.show(readStep, input.value ? undefined : total);
	};
	show();
	return form('form.filter', show, { autocomplete: 'off' }, input, h('button', 'Find'), escapes.el);
}
