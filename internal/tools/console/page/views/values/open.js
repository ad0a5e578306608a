// Values that are more than a line of text: JSON as a tree, and what programs have packed. They are opened in a dialog from
// wherever they stand in a table.

import { Bytes, Cut, decoded } from '../../api.js';
import { dialog, h } from '../../ui.js';
import { formatJSON, jsonTree, parseJSON } from './tree.js';

// isPacked says whether a value may be more than it looks like: bytes, or what PHP writes.
export const isPacked = (value) => value instanceof Bytes || /^[aOsC]:\d+:/.test(value);

// tree shows a text as a tree if it is JSON, else as it is.
export function tree(text) {
	const json = parseJSON(text);
	return json ? jsonTree(json) : h('pre', { tabindex: 0, role: 'region', 'aria-label': 'Text' }, text);
}

// openButton opens a value from a table; null if there is nothing in it but text.
export function openButton(value) {
	if (value instanceof Cut || !(isPacked(value) || parseJSON(value))) {
		return null;
	}
	const open = async () => {
		const { steps, text } = isPacked(value) ? await decoded(value) : { steps: ['JSON'], text: value };
		const body = h('div.opened', tree(text));
		const asText = () => body.replaceChildren(h('pre', { tabindex: 0 }, formatJSON(text)));
		const toggle = parseJSON(text) && h('button', { type: 'button', onclick: asText }, 'As text');
		await dialog(steps.join(', then '), [body, h('div.actions', toggle)], { action: '' });
	};
	return h('button.plain.open', { type: 'button', onclick: open }, 'Open');
}
