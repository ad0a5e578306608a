// A dialog that shows a JSON, compressed or serialized table cell as a tree.

import { Bytes, Truncated, decodeValue } from '../../api.js';
import { dialog, h } from '../../ui.js';
import { formatJSON, jsonTree, parseJSON } from './json-tree.js';

// mayBeEncoded reports whether a value is binary or looks like serialized PHP.
export const mayBeEncoded = (value) => value instanceof Bytes || /^[aOsC]:\d+:/.test(value);

// treeOrText renders JSON as a tree and other text as it is.
export function treeOrText(text) {
	const json = parseJSON(text);
	return json ? jsonTree(json) : h('pre', { tabindex: 0, role: 'region', 'aria-label': 'Text' }, text);
}

// openButton returns the button that opens the dialog, or null for plain text.
export function openButton(value) {
	if (value instanceof Truncated || !(mayBeEncoded(value) || parseJSON(value))) {
		return null;
	}
	const open = async () => {
		const { steps, text } = mayBeEncoded(value) ? await decodeValue(value) : { steps: ['JSON'], text: value };
		const body = h('div.opened', treeOrText(text));
		const asText = () => body.replaceChildren(h('pre', { tabindex: 0 }, formatJSON(text)));
		const toggle = parseJSON(text) && h('button', { type: 'button', onclick: asText }, 'As text');
		await dialog(steps.join(', then '), [body, h('div.actions', toggle)], { action: '' });
	};
	return h('button.plain.open', { type: 'button', onclick: open }, 'Open');
}
