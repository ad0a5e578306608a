// Parsers for the replies to FT.INFO and FT.SEARCH, and the table of indexes.

import { displayName, pairs } from '../../api.js';
import { bytes, column, count, h, numberColumn, plainButton, plural, table } from '../../ui.js';

// parseIndex parses a reply to FT.INFO: {name, json, prefixes, fields, documents, memory, indexedShare, failures}.
// Without a reply it returns only the name, and fields is null.
export function parseIndex(name, reply) {
	if (!reply) {
		return { name, fields: null };
	}
	const info = new Map(pairs(reply));
	const definition = new Map(pairs(info.get('index_definition') ?? []));
	const errors = new Map(pairs(info.get('Index Errors') ?? []));
	return {
		name,
		json: definition.get('key_type') === 'JSON',
		prefixes: definition.get('prefixes') ?? [],
		fields: info.get('attributes').map(parseField),
		documents: Number(info.get('num_docs')),
		memory: Number(info.get('total_index_memory_sz_mb') ?? info.get('inverted_sz_mb')) * 2 ** 20,
		indexedShare: Number(info.get('percent_indexed')),
		failures: Number(info.get('hash_indexing_failures') ?? 0),
		failure: String(errors.get('last indexing error') ?? ''),
	};
}

// parseField parses a field of the schema. Flags such as SORTABLE follow the name-value pairs or are in a "flags" list.
function parseField(reply) {
	const properties = new Map(pairs(reply));
	return {
		name: String(properties.get('attribute')),
		identifier: String(properties.get('identifier')),
		type: properties.get('type'),
		dimensions: Number(properties.get('dim')),
		number: properties.get('data_type'),
		separator: properties.get('SEPARATOR'),
		sortable: [properties.get('flags') ?? reply].flat().includes('SORTABLE'),
	};
}

// parseResults parses a reply to FT.SEARCH WITHSCORES: {total, rows: [[key, score, fields], ...], warnings}.
export function parseResults(reply) {
	if (reply instanceof Map) {
		return {
			total: reply.get('total_results'),
			rows: reply
				.get('results')
				.map((row) => [row.get('id'), row.get('score'), new Map(row.get('extra_attributes'))]),
			warnings: [reply.get('warning') ?? []].flat(),
		};
	}
	const rows = [];
	for (let i = 1; i < reply.length; i += 3) {
		rows.push([reply[i], reply[i + 1], new Map(pairs(reply[i + 2] ?? []))]);
	}
	return { total: reply[0], rows, warnings: [] };
}

// indexTable returns the table of indexes. open is called with the name of the index that the user selects.
export function indexTable(open) {
	let chosen;
	const choice = (name) =>
		plainButton(displayName(name), () => open(name), { 'aria-pressed': String(String(name) === String(chosen)) });
	const list = table(
		[
			column('Index', ({ name }) => name, choice),
			{ title: 'Covers', cell: covers },
			numberColumn(
				'Documents',
				({ documents }) => documents,
				(n, index) => [count(n), state(index)],
			),
			numberColumn('Memory', ({ memory }) => memory, bytes),
		],
		{ label: 'Indexes' },
	);
	let rows = [];
	const show = (next) => list.show((rows = next));
	const choose = (name) => {
		chosen = name;
		show(rows);
	};
	return { el: list.el, show, choose };
}

const covers = ({ json, prefixes, failures, failure }) =>
	prefixes && [
		json ? 'JSON ' : 'hashes ',
		h('code', prefixes.map((prefix) => prefix + '*').join(' ')),
		failures > 0 && h('p.error.long', 'Last failure: ', failure),
	];

// dialectOf returns the dialect of the console's queries. With 3, a JSON path returns all of its values.
/** @param {{json?: boolean}} index */
export const dialectOf = ({ json }) => (json ? 3 : 2);

// state shows the indexing progress and the number of indexing failures.
const state = ({ indexedShare, failures }) => [
	indexedShare < 1 && h('div.muted', `${Math.floor(indexedShare * 100)} % indexed`),
	failures > 0 && h('div.error', plural(failures, 'failure')),
];
