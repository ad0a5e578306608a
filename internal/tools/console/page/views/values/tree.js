// JSON as a tree and as text, wherever it stands.

import { dialog, field, h, notice, plural } from '../../ui.js';

const childrenMax = 100; // that are shown at once

// parseJSON returns an object or array, null if a text is none.
export function parseJSON(text) {
	if (!/^\s*[[{]/.test(text)) {
		return null;
	}
	try {
		return exact(text);
	} catch {
		return null;
	}
}

// exact keeps numbers with more digits than JavaScript's have, in browsers that can: those of invoices, for instance.
export const exact = (text) =>
	JSON.parse(text, (name, value, token) =>
		typeof value === 'number' && token && JSON.rawJSON && String(value) !== token.source
			? JSON.rawJSON(token.source)
			: value,
	);

// formatJSON gives each part of a JSON text a line. Only space changes: what is saved afterwards means the same.
export function formatJSON(text) {
	let depth = 0;
	const line = () => '\n' + '  '.repeat(depth);
	return text.replace(/"(?:[^"\\]|\\.)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g, (token) => {
		switch (token[0]) {
			case '"':
				return token;
			case '[':
			case '{':
				return token.length > 1 ? token[0] + token.at(-1) : (depth++, token + line());
			case ']':
			case '}':
				return (depth--, line() + token);
			case ',':
				return token + line();
			case ':':
				return ': ';
		}
		return '';
	});
}

// jsonTree shows a value. What is in an object is made when that is opened. With set the visitor can change what is at the
// end of a branch: it is called with the whole value as it is then.
export function jsonTree(value, { name = '', open = true, set } = {}) {
	const label = name === '' ? null : h('span.name', name + ': ');
	const long = JSON.isRawJSON?.(value); // a number
	if (value === null || typeof value !== 'object' || long) {
		const kind = long ? 'number' : typeof value;
		const text = JSON.stringify(value);
		const edit = {
			type: 'button',
			'aria-label': `Change ${name}: ${text}`,
			onclick: () => change(name, text, set),
		};
		return h('div.json', label, set ? h('button.plain.' + kind, edit, text) : h('span.' + kind, text));
	}
	const put = (field) => set && ((inner) => ((value[field] = inner), set(value)));
	const all = Object.entries(value);
	const size = Array.isArray(value) ? `[${plural(all.length, 'element')}]` : `{${plural(all.length, 'field')}}`;
	const inner = h('div');
	let made = 0;
	const grow = () => {
		inner.append(
			...all
				.slice(made, made + childrenMax)
				.map(([field, child]) => jsonTree(child, { name: field, open: false, set: put(field) })),
		);
		made += childrenMax;
		if (made < all.length) {
			const more = h('button.plain', { type: 'button', onclick: () => (more.remove(), grow()) }, 'Show more');
			inner.append(more);
		}
	};
	const begin = ({ target }) => target.open && made === 0 && grow();
	return h('details.json', { open, ontoggle: begin }, h('summary', label, h('span.muted', size)), inner);
}

async function change(name, text, set) {
	const answer = await dialog(`Change ${name}`, field('Value, as in JSON', { name: 'value', value: text }), {
		action: 'Save',
	});
	if (!answer || answer.value === text) {
		return;
	}
	try {
		set(exact(answer.value));
	} catch (error) {
		notice(`That is no JSON: ${error.message}`, 'bad');
	}
}
