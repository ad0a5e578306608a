// Strings in table cells, and the dialog that shows the whole of one that is long, JSON, compressed or serialized.

import { attempt } from '../../action.js';
import { Bytes, Truncated, decodeValue, pairs } from '../../api.js';
import { printable } from '../../escapes.js';
import { button, bytes, count, dialog, h } from '../../ui.js';
import { formatJSON, jsonTree, parseJSON } from './json-tree.js';
import { fullValue } from './preview.js';

const maxCellBytes = 64; // of binary data, whose escapes are four times as long
const maxCellChars = 200;
const maxCellLines = 4;
const textPage = 65_536; // characters per page
const maxDecodedBytes = 1 << 20;

// mayBeEncoded reports whether a value is binary or looks like serialized PHP.
export const mayBeEncoded = (value) => value instanceof Bytes || /^[aOsC]:\d+:/.test(value);

// treeOrText renders JSON as a tree and any other string in pages.
export const treeOrText = (value) => (parseJSON(value) ? jsonTree(value) : pagedText(value));

function pagedText(value) {
	const box = h('div');
	const all = value.data ?? value;
	paginate(box, all.length, textPage, value.data ? 'byte' : 'character', (begin) => {
		const boundary = (at) => (all.codePointAt?.(at - 1) > 0xffff ? at + 1 : at); // not inside a surrogate pair
		const part = all.slice(boundary(begin), boundary(begin + textPage));
		const text = printable(value.data ? new Bytes(part) : part);
		return [h('pre', { tabindex: 0, role: 'region', 'aria-label': 'Text' }, text)];
	});
	return box;
}

// beginning returns as much of a string as a cell shows. Only this cuts text, so that what is cut can be opened.
/** @param {Key} value */
function beginning(value) {
	if (value instanceof Bytes) {
		return value.data.length > maxCellBytes ? new Bytes(value.data.subarray(0, maxCellBytes)) : value;
	}
	return value.slice(0, maxCellChars).split('\n', maxCellLines).join('\n').toWellFormed();
}

// valueCell renders a string for a table cell.
export function valueCell(preview) {
	const value = preview instanceof Truncated ? preview.prefix : (preview ?? '');
	const shown = beginning(value);
	const isCut = shown !== value || preview instanceof Truncated;
	return [
		h('span.long', printable(shown), isCut && '…'),
		preview instanceof Truncated && h('span.muted', ` ${bytes(preview.length)} in total`),
		(isCut || mayBeEncoded(value) || parseJSON(value)) && openButton(() => fullValue(preview)),
	];
}

// entryCell renders the fields of a stream entry.
export const entryCell = (fields) =>
	h(
		'dl.entry',
		pairs(fields ?? []).map(([name, value]) => h('div', h('dt', valueCell(name)), h('dd', valueCell(value)))),
	);

// openButton returns the button that opens the dialog for the string that read returns.
export function openButton(read) {
	const open = async () => {
		const value = await read();
		const { steps, text } =
			mayBeEncoded(value) && (value.data ?? value).length <= maxDecodedBytes
				? await decodeValue(value)
				: { steps: [parseJSON(value) ? 'JSON' : 'Value'], text: value };
		const body = h('div.opened', treeOrText(text));
		const asText = () => body.replaceChildren(pagedText(formatJSON(text)));
		const toggle = parseJSON(text) && button('As text', asText);
		await dialog(steps.join(', then '), [body, h('div.actions', toggle)], { action: '' });
	};
	return button('Open', open, { class: 'plain open' });
}

// paginate adds paging controls to box. show(begin) returns the elements of the page that starts at begin. The caller
// can keep position, to return to the same page.
export function paginate(box, size, page, unit, show, position = { begin: 0 }) {
	const content = h('div.page');
	const state = h('span.muted', { role: 'status' });
	const step = (text, by) => button(text, () => go(position.begin + by));
	const [back, forward] = [step('Back', -page), step('Next', page)];
	const at = h('input', { type: 'number', min: 0, max: Math.max(0, size - 1), 'aria-label': `Go to ${unit}` });
	async function go(to) {
		const last = Math.max(0, Math.min(to, size - 1));
		const begin = last - (last % page);
		content.replaceChildren(...(await show(begin)));
		position.begin = begin;
		back.disabled = begin === 0;
		forward.disabled = begin + page >= size;
		state.textContent = `${unit}s ${count(begin)} to ${count(Math.min(size, begin + page) - 1)} of ${count(size)}`;
	}
	at.addEventListener('change', () => attempt(() => go(Number(at.value))));
	box.append(content, size > page ? h('div.actions', state, at, back, forward) : '');
	return go(position.begin);
}
