// JSON parsing, formatting and the tree widget.

import { dialog, field, h, notice, plural } from '../../ui.js';

const maxChildren = 100; // children rendered before "Show more"

// parseJSON returns the object or array in text, or null if text is anything else.
export function parseJSON(text) {
	if (!/^\s*[[{]/.test(text)) {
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

// jsonTree renders a value; children are rendered when their parent is expanded. If set is given, scalars are editable,
// and set is called with the whole updated value.
/**
 * @param {unknown} value
 * @param {{name?: string, open?: boolean, set?(value): void}} options
 */
export function jsonTree(value, { name = '', open = true, set } = {}) {
	const label = name === '' ? null : h('span.name', name + ': ');
	const isRaw = JSON.isRawJSON?.(value); // a number kept by parseExact
	if (value === null || typeof value !== 'object' || isRaw) {
		const kind = isRaw ? 'number' : typeof value;
		const text = JSON.stringify(value);
		const edit = {
			type: 'button',
			'aria-label': `Change ${name}: ${text}`,
			onclick: () => editValue(name, text, set),
		};
		return h('div.json', label, set ? h('button.plain.' + kind, edit, text) : h('span.' + kind, text));
	}
	const put = (field) =>
		set &&
		((inner) => {
			value[field] = inner;
			set(value);
		});
	const all = Object.entries(value);
	const size = Array.isArray(value) ? `[${plural(all.length, 'element')}]` : `{${plural(all.length, 'field')}}`;
	const inner = h('div');
	let rendered = 0;
	const renderMore = () => {
		inner.append(
			...all
				.slice(rendered, rendered + maxChildren)
				.map(([field, child]) => jsonTree(child, { name: field, open: false, set: put(field) })),
		);
		rendered += maxChildren;
		if (rendered < all.length) {
			const more = h(
				'button.plain',
				{
					type: 'button',
					onclick: () => {
						more.remove();
						renderMore();
					},
				},
				'Show more',
			);
			inner.append(more);
		}
	};
	const begin = ({ target }) => target.open && rendered === 0 && renderMore();
	return h('details.json', { open, ontoggle: begin }, h('summary', label, h('span.muted', size)), inner);
}

async function editValue(name, text, set) {
	const answer = await dialog(`Change ${name}`, field('JSON value', { name: 'value', value: text }), {
		action: 'Save',
	});
	if (!answer || answer.value === text) {
		return;
	}
	try {
		set(parseExact(answer.value));
	} catch (error) {
		notice(`Invalid JSON: ${error.message}`, 'bad');
	}
}
