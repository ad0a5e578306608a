// JSON parsing, formatting and the tree widget.

import { h, plainButton, plural } from '../../ui.js';
import { promptValues } from './prompt.js';

const maxChildren = 100; // children rendered before "Show more"

// parseJSON returns the object or array in text, or null if text is anything else.
export function parseJSON(text) {
	if (typeof text !== 'string' || !/^\s*[[{]/.test(text)) {
		return null;
	}
	try {
		return parseExact(text);
	} catch {
		return null;
	}
}

// parseExact is JSON.parse that preserves the digits of numbers, such as 64-bit IDs, in browsers with JSON.rawJSON.
export const parseExact = (text) =>
	JSON.parse(text, (_name, value, token) =>
		typeof value === 'number' && token && JSON.rawJSON && String(value) !== token.source
			? JSON.rawJSON(token.source)
			: value,
	);

// formatJSON indents a JSON text. It changes only whitespace, so the result is safe to save.
export function formatJSON(text) {
	let depth = 0;
	const line = () => '\n' + '  '.repeat(depth);
	return text.replace(/"(?:[^"\\]|\\.)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g, (token) => {
		switch (token[0]) {
			case '"':
				return token;
			case '[':
			case '{':
				if (token.length > 1) {
					return token[0] + token.at(-1);
				}
				depth++;
				return token + line();
			case ']':
			case '}':
				depth--;
				return line() + token;
			case ',':
				return token + line();
			case ':':
				return ': ';
		}
		return '';
	});
}

// quoteName quotes a name for a JSONPath, which has no escapes for control characters.
export const quoteName = (name) => `"${name.replace(/["\\]/g, '\\$&')}"`;

// locate parses valid JSON into nodes, {name, path, start, end, children, element}, that know their JSONPath and their
// place in the text. element is the outermost element of an array that contains the node, if any.
function locate(text) {
	const open = [{ name: '', path: '', start: -1, end: -1, children: [], element: null }];
	let name = null; // of the next value in an object
	for (const { 0: token, index: start } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:[\]{}]+/g)) {
		const parent = open.at(-1);
		if (token === ']' || token === '}') {
			open.pop().end = start + 1;
		} else if (text[parent.start] === '{' && name === null) {
			name = JSON.parse(token);
		} else {
			const children = token === '[' || token === '{' ? [] : null;
			const step = name ?? parent.children.length;
			const path = parent.path ? `${parent.path}[${name === null ? step : quoteName(name)}]` : '$';
			const node = { name: String(step), path, start, end: start + token.length, children, element: null };
			node.element = parent.element ?? (text[parent.start] === '[' ? node : null);
			parent.children.push(node);
			open.push(...(children ? [node] : []));
			name = null;
		}
	}
	return { ...open[0].children[0], name: '' };
}

// identify returns the path of a scalar, and the part of the text that must be unchanged for that path to mean the same
// value. In an array, that is the whole element, because another one may take its index.
function identify(text, node) {
	const { path, start, end } = node.element ?? node;
	return { path: node.path, seen: { path, token: text.slice(start, end) } };
}

// replaceAt returns a JSON text in which a scalar is replaced. It must still be as identify has described it.
export function replaceAt(text, { path, seen }, value) {
	let node = parseJSON(text) && locate(text);
	while (node && node.path !== path) {
		node = node.children?.findLast((child) => path.startsWith(child.path));
	}
	if (!node || identify(text, node).seen.token !== seen.token) {
		throw new Error('Another client has changed or deleted this value, so nothing was changed.');
	}
	return text.slice(0, node.start) + value + text.slice(node.end);
}

// newExpansion returns the state of a tree whose root is expanded: the number of rendered children by path.
export const newExpansion = () => new Map([['$', maxChildren]]);

// jsonTree renders a JSON text; children are rendered when their parent is expanded. If save is given, scalars are
// editable. It is called, as by promptValues, with the result of identify and the new value. A later tree
// with the same expanded looks the same.
/** @param {false | ((scalar: ReturnType<typeof identify>, value: string) => unknown)} [save] */
export function jsonTree(text, save, expanded = newExpansion(), node = locate(text)) {
	const { name, path, start, end, children } = node;
	const label = name === '' ? null : h('span.name', name + ': ');
	if (!children) {
		const token = text.slice(start, end);
		const kind = typeof JSON.parse(token);
		const onclick = () =>
			promptValues(`Change ${name}`, { value: ['JSON value', token, {}] }, ({ value }) => {
				JSON.parse(value.data ? '' : value); // it must be one value, in UTF-8
				return value === token || (save && save(identify(text, node), value));
			});
		const edit = { type: 'button', 'aria-label': `Change ${name}: ${token}`, onclick };
		return h('div.json', label, save ? h('button.plain.' + kind, edit, token) : h('span.' + kind, token));
	}
	const n = children.length;
	const size = text[start] === '[' ? `[${plural(n, 'element')}]` : `{${plural(n, 'field')}}`;
	const inner = h('div');
	const render = (limit) => {
		expanded.set(path, limit);
		const more = limit < n ? plainButton('Show more', () => render(limit + maxChildren)) : '';
		inner.replaceChildren(...children.slice(0, limit).map((child) => jsonTree(text, save, expanded, child)), more);
	};
	const open = expanded.has(path);
	if (open) {
		render(expanded.get(path));
	}
	const ontoggle = ({ target }) => (target.open ? expanded.has(path) || render(maxChildren) : expanded.delete(path));
	return h('details.json', { open, ontoggle }, h('summary', label, h('span.muted', size)), inner);
}
