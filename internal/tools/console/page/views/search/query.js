// The query input, with autocomplete for field names, tag values and query syntax.

import { form, h, plural } from '../../ui.js';
import { parseJSON } from '../values/json-tree.js';
import { dialectOf, parseResults } from './indexes.js';

const sampleSize = 1000; // documents searched for tag values
const maxSuggestions = 12; // tag values offered
const debounceDelay = 120; // debounce delay in milliseconds

// Query operators and their descriptions.
const operators = [
	['"', 'exact phrase: "trail shoes"'],
	['-', 'exclude a term: -run'],
	['~', 'optional term: ~new'],
	['(', 'grouping: (trail|city) shoes'],
	['%', 'fuzzy match: %jaket%'],
	['*', 'prefix match: run*'],
];

// valueOpeners holds the text that follows a field name, by field type. ranges holds example ranges.
const valueOpeners = { TAG: ':{', NUMERIC: ':[', GEO: ':[', GEOSHAPE: ':[', TEXT: ':' };
const ranges = {
	NUMERIC: [
		['0 100]', 'from 0 to 100'],
		['50 +inf]', '50 or more'],
		['-inf (50]', 'less than 50'],
	],
	GEO: [['13.4 52.5 10 km]', 'longitude, latitude and radius']],
};

// escapeTag escapes a tag value for use in a query.
const escapeTag = (value) => value.replace(/[^\p{L}\p{N}_]/gu, '\\$&');

// suggest returns completions for the text before the cursor: {typed, all: [[text, description], ...]}. A completion
// replaces typed. values fetches the values of a tag field. withSyntax adds the query operators.
async function suggest(before, fields, values, withSyntax) {
	const [, name, inner] = /@([^\s:@]+):\{((?:\\.|[^}\\])*)$/.exec(before) ?? [];
	const field = (fields ?? []).find((f) => f.name === name);
	if (field?.type === 'TAG') {
		const typed = /(?:\\.|[^|\\])*$/.exec(inner)[0].trimStart();
		const found = await values(field, typed.replace(/\\(.)/g, '$1'));
		const all = found.map(([value, n]) => [escapeTag(value), n && plural(n, 'document')]);
		return { typed, all: all.filter(([text]) => text !== typed) };
	}
	const [, numeric] = /@([^\s:@]+):\[$/.exec(before) ?? [];
	const range = ranges[(fields ?? []).find((f) => f.name === numeric)?.type];
	if (range) {
		return { typed: '', all: range };
	}
	const [typed] = /@[^\s:@(){}[\]|"]*$/.exec(before) ?? [''];
	const isOpen = withSyntax && /(^|[\s(|])$/.test(before);
	const named = (fields ?? [])
		.filter(({ name, type }) => valueOpeners[type] && ('@' + name).toLowerCase().startsWith(typed.toLowerCase()))
		.map(({ name, type }) => ['@' + name + valueOpeners[type], type]);
	return { typed, all: [...(typed || isOpen ? named : []), ...(isOpen ? operators : [])] };
}

// tagValues returns [value, document count] for the tag values with a prefix, most frequent first. It searches only a
// sample of documents, so the count is null in a larger index.
/** @param {Context} ctx */
async function tagValues(ctx, index, { name, separator }, begin) {
	const query = begin.length > 1 ? `@${name}:{${escapeTag(begin)}*}` : '*'; // a prefix query needs two characters
	const options = ['WITHSCORES', 'RETURN', 1, name, 'LIMIT', 0, sampleSize, 'DIALECT', dialectOf(index)];
	const found = new Map();
	for (const [, , fields] of parseResults(await ctx.run('FT.SEARCH', index.name, query, ...options)).rows) {
		for (const value of split(fields.get(name), separator)) {
			found.set(value, (found.get(value) ?? 0) + 1);
		}
	}
	const lowerPrefix = begin.toLowerCase();
	return [...found]
		.filter(([value]) => value.toLowerCase().startsWith(lowerPrefix))
		.sort(([, a], [, b]) => b - a)
		.slice(0, maxSuggestions)
		.map(([value, n]) => [value, index.documents > sampleSize ? null : n]);
}

// split returns a document's tags from a separated string or a JSON array.
function split(value, separator) {
	if (typeof value !== 'string') {
		return [];
	}
	const all = parseJSON(value) ?? (separator ? value.split(separator) : [value]);
	return [all]
		.flat()
		.filter((tag) => typeof tag === 'string' && tag.trim())
		.map((tag) => tag.trim());
}

// queryField returns the query form with its suggestion list. submit is called when the user starts a search.
/** @param {Context} ctx */
export function queryField(ctx, index, submit) {
	const input = h('input', {
		type: 'search',
		name: 'query',
		role: 'combobox',
		placeholder: 'Search terms, or @ for a field. Leave empty for all documents',
		'aria-label': 'Query',
		'aria-expanded': 'false',
		'aria-controls': 'query-suggestions',
		'aria-autocomplete': 'list',
		autocomplete: 'off',
		autocapitalize: 'none',
		spellcheck: 'false',
		onkeydown: onKeyDown,
		oninput: () => {
			clearTimeout(timer);
			lastRequest++;
			narrow();
			timer = setTimeout(() => updateSuggestions(false), debounceDelay);
		},
		onblur: () => close(),
	});
	const list = h('ul', { id: 'query-suggestions', role: 'listbox', 'aria-label': 'Completions', hidden: true });
	let timer;
	let lastRequest = 0; // request counter, to ignore stale responses
	let found = []; // current suggestions
	let begin = 0; // start of the text that a suggestion replaces
	let highlighted = -1; // index of the highlighted suggestion

	const values = (field, typed) => tagValues(ctx, index(), field, typed);

	async function updateSuggestions(withSyntax) {
		const request = ++lastRequest;
		const before = input.value.slice(0, input.selectionStart);
		const none = { typed: '', all: [] };
		const next = await suggest(before, index().fields, values, withSyntax).catch(() => none);
		if (request === lastRequest) {
			found = next.all;
			begin = before.length - next.typed.length;
			show();
		}
	}

	// narrow filters the current suggestions by the new input while new suggestions are loading.
	function narrow() {
		const typed = input.value.slice(begin, input.selectionStart);
		const matches = ([text]) => input.selectionStart >= begin && text.toLowerCase().startsWith(typed.toLowerCase());
		found = found.filter(matches);
		show();
	}

	function show() {
		highlighted = -1;
		list.replaceChildren(
			...found.map(([text, meaning], i) =>
				h(
					'li',
					// Keep the focus in the input.
					{
						role: 'option',
						id: 'query-suggestion' + i,
						onmousedown: (event) => {
							event.preventDefault();
							accept(i);
						},
					},
					h('code', text),
					h('span.muted', meaning),
				),
			),
		);
		list.hidden = found.length === 0;
		input.setAttribute('aria-expanded', String(!list.hidden));
		highlight();
	}

	function highlight() {
		[...list.children].forEach((option, i) => option.setAttribute('aria-selected', String(i === highlighted)));
		list.children[highlighted]?.scrollIntoView({ block: 'nearest' });
		if (highlighted < 0) {
			input.removeAttribute('aria-activedescendant');
		} else {
			input.setAttribute('aria-activedescendant', 'query-suggestion' + highlighted);
		}
	}

	function close() {
		clearTimeout(timer);
		lastRequest++;
		found = [];
		show();
	}

	function accept(i) {
		input.setRangeText(found[i][0], begin, input.selectionStart, 'end');
		close();
		updateSuggestions(false);
	}

	function onKeyDown(event) {
		const { length } = found;
		if (event.key === 'ArrowDown' && length === 0) {
			updateSuggestions(true);
		} else if (length > 0 && (event.key === 'ArrowDown' || event.key === 'ArrowUp')) {
			highlighted =
				(highlighted +
					(event.key === 'ArrowDown' ? 1 : -1) +
					length +
					Number(highlighted < 0 && event.key === 'ArrowUp')) %
				length;
			highlight();
		} else if (event.key === 'Tab' && length > 0 && !event.shiftKey) {
			accept(Math.max(highlighted, 0));
		} else if (event.key === 'Enter' && highlighted >= 0) {
			accept(highlighted);
		} else if (event.key === 'Escape' && length > 0) {
			close();
		} else {
			if (event.key === 'Enter') {
				close();
			}
			return;
		}
		event.preventDefault();
	}

	const controls = [h('div.typing', input, list), h('button.primary', 'Search')];
	return { el: form('form.query', () => submit(), { role: 'search' }, controls), input };
}
