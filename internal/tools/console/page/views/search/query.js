// The field for a query. It completes the names of fields, the values of tags, and the query language.

import { h, plural } from '../../ui.js';
import { parseJSON } from '../values/tree.js';
import { readFound } from './indexes.js';

const looked = 1000; // documents in which values of a tag are looked for
const offered = 12; // values
const wait = 120; // milliseconds without a key before the server is asked

// language is what a query may consist of: what is typed, and what it finds.
const language = [
	['"', 'these words behind each other: "trail shoes"'],
	['-', 'not with this: -run'],
	['~', 'better with this: ~new'],
	['(', 'what belongs together: (trail|city) shoes'],
	['%', 'a word with a letter wrong: %jaket%'],
	['*', 'at the end of a word, all that begin so: run*'],
];

// begins are how the value of a field begins, and ranges what may stand there.
const begins = { TAG: ':{', NUMERIC: ':[', GEO: ':[', GEOSHAPE: ':[', TEXT: ':' };
const ranges = {
	NUMERIC: [
		['0 100]', 'from 0 to 100'],
		['50 +inf]', '50 and more'],
		['-inf (50]', 'less than 50'],
	],
	GEO: [['13.4 52.5 10 km]', 'longitude and latitude, and how far away']],
};

// escapeTag writes the value of a tag as a query has it.
const escapeTag = (value) => value.replace(/[^\p{L}\p{N}_]/gu, '\\$&');

// offers returns what the text in front of the cursor may go on with: {typed, all: [[text, meaning], ...]}, where typed is
// what the text takes the place of. values asks for those of a tag; with all also the language is offered.
async function offers(before, fields, values, withLanguage) {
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
	const isOpen = withLanguage && /(^|[\s(|])$/.test(before);
	const named = (fields ?? [])
		.filter(({ name, type }) => begins[type] && ('@' + name).toLowerCase().startsWith(typed.toLowerCase()))
		.map(({ name, type }) => ['@' + name + begins[type], type]);
	return { typed, all: [...(typed || isOpen ? named : []), ...(isOpen ? language : [])] };
}

// tagValues returns values of a tag that begin with a text, the most frequent first, with the number of documents or null.
// There may be millions: they are looked for in some documents only, which then do not tell how many there are.
async function tagValues(ctx, index, { name, separator }, begin) {
	const query = begin.length > 1 ? `@${name}:{${escapeTag(begin)}*}` : '*'; // servers want two letters
	const options = ['WITHSCORES', 'RETURN', 1, name, 'LIMIT', 0, looked, 'DIALECT', index.json ? 3 : 2];
	const found = new Map();
	for (const [, , fields] of readFound(await ctx.run('FT.SEARCH', index.name, query, ...options)).rows) {
		for (const value of split(fields.get(name), separator)) {
			found.set(value, (found.get(value) ?? 0) + 1);
		}
	}
	const like = begin.toLowerCase();
	return [...found]
		.filter(([value]) => value.toLowerCase().startsWith(like))
		.sort(([, a], [, b]) => b - a)
		.slice(0, offered)
		.map(([value, n]) => [value, index.documents > looked ? null : n]);
}

// split returns the tags of a document: a text with a separator, or a list in JSON.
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

// queryField is an input with a list of offers below it. submit is called with nothing when the visitor wants to search.
export function queryField(ctx, index, submit) {
	const input = h('input', {
		type: 'search',
		name: 'query',
		role: 'combobox',
		placeholder: 'Words, or @ for a field. Empty: all documents',
		'aria-label': 'Query',
		'aria-expanded': 'false',
		'aria-controls': 'query-offers',
		'aria-autocomplete': 'list',
		autocomplete: 'off',
		autocapitalize: 'none',
		spellcheck: 'false',
		onkeydown: press,
		oninput: () => {
			clearTimeout(timer);
			asked++;
			narrow();
			timer = setTimeout(() => offer(false), wait);
		},
		onblur: () => close(),
	});
	const list = h('ul', { id: 'query-offers', role: 'listbox', 'aria-label': 'Completions', hidden: true });
	let timer;
	let asked = 0; // how often; only the last answer counts
	let found = []; // that are offered
	let begin = 0; // of what they take the place of
	let at = -1; // the one that is chosen

	const values = (field, typed) => tagValues(ctx, index(), field, typed);

	async function offer(withLanguage) {
		const mine = ++asked;
		const before = input.value.slice(0, input.selectionStart);
		const none = { typed: '', all: [] };
		const next = await offers(before, index().fields, values, withLanguage).catch(() => none);
		if (mine === asked) {
			found = next.all;
			begin = before.length - next.typed.length;
			show();
		}
	}

	// narrow leaves of the offers those that suit what was typed since, until the server has others.
	function narrow() {
		const typed = input.value.slice(begin, input.selectionStart);
		const suits = ([text]) => input.selectionStart >= begin && text.toLowerCase().startsWith(typed.toLowerCase());
		found = found.filter(suits);
		show();
	}

	function show() {
		at = -1;
		list.replaceChildren(
			...found.map(([text, meaning], i) =>
				h(
					'li',
					// The field must keep the focus.
					{
						role: 'option',
						id: 'query-offer' + i,
						onmousedown: (event) => (event.preventDefault(), take(i)),
					},
					h('code', text),
					h('span.muted', meaning),
				),
			),
		);
		list.hidden = found.length === 0;
		input.setAttribute('aria-expanded', String(!list.hidden));
		mark();
	}

	function mark() {
		[...list.children].forEach((option, i) => option.setAttribute('aria-selected', String(i === at)));
		list.children[at]?.scrollIntoView({ block: 'nearest' });
		if (at < 0) {
			input.removeAttribute('aria-activedescendant');
		} else {
			input.setAttribute('aria-activedescendant', 'query-offer' + at);
		}
	}

	function close() {
		clearTimeout(timer);
		asked++;
		found = [];
		show();
	}

	function take(i) {
		input.setRangeText(found[i][0], begin, input.selectionStart, 'end');
		close();
		offer(false);
	}

	function press(event) {
		const { length } = found;
		if (event.key === 'ArrowDown' && length === 0) {
			offer(true);
		} else if (length > 0 && (event.key === 'ArrowDown' || event.key === 'ArrowUp')) {
			at = (at + (event.key === 'ArrowDown' ? 1 : -1) + length + (at < 0 && event.key === 'ArrowUp')) % length;
			mark();
		} else if (event.key === 'Tab' && length > 0 && !event.shiftKey) {
			take(Math.max(at, 0));
		} else if (event.key === 'Enter' && at >= 0) {
			take(at);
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

	const form = h(
		'form.query',
		{ role: 'search', onsubmit: (event) => (event.preventDefault(), submit()) },
		h('div.typing', input, list),
		h('button.primary', 'Search'),
	);
	return { el: form, input };
}
