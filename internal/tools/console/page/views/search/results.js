// The query panel of one index: query input, results and query plan.

import { Bytes, displayName } from '../../api.js';
import { button, dialog, h, plainButton } from '../../ui.js';
import { keyButton, pagedTable, rowButton } from '../values/elements.js';
import { parseExact } from '../values/json-tree.js';
import { readPreview } from '../values/preview.js';
import { valueCell } from '../values/viewer.js';
import { branch, explanation, scoreTree } from './explain.js';
import { dialectOf, parseResults, parseIndex } from './indexes.js';
import { queryField } from './query.js';

const pageSize = 20; // documents per request
const maxColumns = 8; // fields shown in the table
const refreshInterval = 1000; // milliseconds between refreshes while indexing is in progress
const maxNeighbors = 100; // K of the nearest neighbor search
const distance = '__distance'; // alias of the KNN distance in replies

export class Search {
	// The constructor fills panel for the named index. remove is called to delete the index.
	constructor(view, name, panel, remove) {
		this.view = view;
		this.ctx = view.child().withStatus();
		this.running = this.ctx.child(); // the context of the current query
		this.name = name;
		/** @type {ReturnType<typeof parseIndex>} */
		this.index = { name, fields: null };
		this.query = queryField(
			this.ctx,
			() => this.index,
			() => this.go(),
		);
		this.sortBy = h('select', { name: 'order', 'aria-label': 'Order', onchange: () => this.go() }, byRelevance());
		this.fields = h('p.fields');
		this.similarNote = h('p.like', { hidden: true });
		this.found = h('div.found');
		this.explanation = explanation(
			this.ctx,
			() => this.command('FT.EXPLAIN'),
			() => this.command('FT.PROFILE'),
		);
		this.query.el.querySelector('button').before(this.sortBy);
		panel.replaceChildren(
			h(
				'header',
				h('h2', displayName(name)),
				view.may('FT.DROPINDEX') && button('Delete index', () => remove(name)),
			),
			this.fields,
			this.query.el,
			this.ctx.status.el,
			this.similarNote,
			this.explanation.el,
			this.found,
		);
	}

	// loadSchema reads the index's fields and updates the field buttons and sort options.
	async loadSchema() {
		const [reply] = await this.ctx.runOptional(this.ctx.may('FT.INFO') ? [['FT.INFO', this.name]] : []);
		this.index = parseIndex(this.name, reply);
		const { fields } = this.index;
		const insert = (name) => () => {
			const { input } = this.query;
			input.focus();
			input.setRangeText(
				(/(^|\s)$/.test(input.value) ? '@' : ' @') + name,
				input.value.length,
				input.value.length,
				'end',
			);
			input.dispatchEvent(new Event('input'));
		};
		this.fields.replaceChildren(
			...(fields ?? []).map(({ name, type }) =>
				type === 'VECTOR'
					? h('span', name, ' ', h('span.type', type))
					: h('button', { type: 'button', onclick: insert(name) }, name, ' ', h('span.type', type)),
			),
			h('span.muted', `Queries use DIALECT ${dialectOf(this.index)}`),
		);
		const sortable = (fields ?? []).filter((field) => field.sortable);
		const { value } = this.sortBy;
		this.sortBy.replaceChildren(
			byRelevance(),
			...sortable.flatMap(({ name }) => [
				h('option', { value: name + ' ASC' }, `${name}, ascending`),
				h('option', { value: name + ' DESC' }, `${name}, descending`),
			]),
		);
		this.sortBy.value = value;
	}

	// go runs the entered query and records it in the URL.
	go(...similar) {
		const { value } = this.query.input;
		const path = [this.name, ...(value || similar.length > 0 ? [value] : []), ...similar];
		if (String(path) === String(this.view.path)) {
			this.run(value, ...similar);
		} else {
			this.view.go('search', ...path);
		}
	}

	// run shows the results of a query. If similarTo is a key, it shows the matches that are nearest to that document in
	// the vector field named by. The query is repeated while the index is incomplete, or the server is unavailable.
	run(query, similarTo, by) {
		this.running.cancel();
		const ctx = (this.running = this.ctx.child());
		if (this.query.input.value !== query) {
			this.query.input.value = query;
		}
		const text = query.trim() || '*';
		const attempt = async () => {
			await this.loadSchema();
			const search = similarTo === undefined ? { text, params: [] } : await this.knnSearch(text, similarTo, by);
			ctx.signal.throwIfAborted();
			this.search = search;
			this.similarNote.hidden = similarTo === undefined;
			const first = await this.read(ctx, 0);
			this.show(first);
			this.explanation.changed();
		};
		this.found.replaceChildren();
		this.explanation.el.hidden = true;
		ctx.load(async () => {
			do {
				await attempt().catch((error) => this.showError(error, text));
				await ctx.sleep(this.index.indexedShare < 1 ? refreshInterval : 0);
			} while (this.index.indexedShare < 1);
		});
	}

	// showError explains a query that the server has rejected, and throws other errors.
	showError(error, text) {
		if (!/^(SEARCH_|NOPERM|Syntax error)/.test(error.message)) {
			throw error;
		}
		this.found.replaceChildren(...renderError(error, text, this.ctx));
	}

	// knnSearch builds a KNN query from the vector of a document, with the query text as the filter.
	async knnSearch(text, key, by) {
		const field = this.vectorFields.find(({ name }) => name === (by ?? name));
		const vector = field && (await readVector(this.ctx, this.index, field, key));
		if (!vector) {
			throw new Error(`${displayName(key)} has no vector in this index.`);
		}
		const stop = plainButton('Show all', () => this.go());
		this.similarNote.replaceChildren(`Most similar to ${displayName(key)}, by ${field.name}. `, stop);
		return {
			text: `${text === '*' ? text : `(${text})`}=>[KNN ${maxNeighbors} @${field.name} $v AS ${distance}]`,
			params: ['PARAMS', 2, 'v', vector],
			near: true,
		};
	}

	get vectorFields() {
		return (this.index.fields ?? []).filter(({ type }) => type === 'VECTOR');
	}

	command(name, ...options) {
		const { text, params } = this.search;
		const query = name === 'FT.PROFILE' ? ['SEARCH', 'QUERY', text] : [text];
		return [name, this.name, ...query, ...options, ...params, 'DIALECT', dialectOf(this.index)];
	}

	async read(ctx, from) {
		const { near } = this.search;
		const wanted = this.index.fields && [...(near ? [distance] : []), ...this.columns().map(({ name }) => name)];
		const order = near ? [distance, 'ASC'] : this.sortBy.value ? splitOrder(this.sortBy.value) : null;
		const options = [
			'WITHSCORES',
			...(wanted ? ['RETURN', wanted.length, ...wanted] : []),
			...(order ? ['SORTBY', ...order] : []),
			...['LIMIT', from, pageSize],
		];
		return parseResults(await readPreview(ctx, this.command('FT.SEARCH', ...options)));
	}

	// columns returns the fields to show. Without FT.INFO, it uses the fields of the returned documents.
	columns(rows) {
		const { fields } = this.index;
		const found = () => [...new Set(rows.flatMap(([, , values]) => [...values.keys()]))].map((name) => ({ name }));
		return (fields ? fields.filter(({ type }) => type !== 'VECTOR') : found()).slice(0, maxColumns);
	}

	// show renders the first page of results. Further pages are loaded on demand.
	show(first) {
		this.listing?.cancel();
		const ctx = (this.listing = this.running.child());
		const { index, vectorFields } = this;
		if (first.total === 0) {
			const part = index.indexedShare < 1 ? ' Indexing is still in progress.' : '';
			this.found.replaceChildren(h('p.empty', `No matching documents.${part}`));
			return;
		}
		const canCompare = vectorFields.length > 0 && ctx.may(index.json ? 'JSON.GET' : 'HGET');
		const similar = (key, { name }) =>
			rowButton(ctx, 'FT.SEARCH', vectorFields.length > 1 ? `Similar by ${name}` : 'Similar', key, () =>
				this.go(key, name),
			);
		const list = pagedTable(ctx, {
			noun: 'document',
			columns: [
				{ title: 'Key', cell: ([key]) => keyButton(ctx, key) },
				this.search.near
					? { title: 'Distance', number: true, cell: ([, , fields]) => rounded(fields.get(distance)) }
					: { title: 'Score', number: true, cell: ([key, score]) => this.score(key, score) },
				...this.columns(first.rows).map(({ name, type }) => ({
					title: name,
					number: type === 'NUMERIC',
					cell: ([, , fields]) => valueCell(formatValue(fields.get(name), index)),
				})),
			],
			buttons: canCompare && (([key]) => vectorFields.map((field) => similar(key, field))),
			live: false,
		});
		const more = async (from) => {
			const found = from === null ? first : await this.read(ctx, from);
			const next = (from ?? 0) + pageSize;
			return [found.rows, next < first.total ? next : null];
		};
		const warnings = first.warnings.map((text) => h('p.error', text));
		this.found.replaceChildren(...warnings, list.el);
		list.show(more, () => first.total);
	}

	// score returns a button with the score, which opens the score explanation.
	score(key, score) {
		const explain = async () => {
			const options = ['NOCONTENT', 'WITHSCORES', 'EXPLAINSCORE', 'INKEYS', 1, key, 'LIMIT', 0, 1];
			const reply = await this.ctx.run(...this.command('FT.SEARCH', ...options));
			const scoreDetails = reply instanceof Map ? reply.get('results')[0]?.get('score') : reply[2];
			const body = scoreDetails ? branch(scoreTree(scoreDetails[1])) : h('p', 'The document no longer matches.');
			await dialog('Score explanation', body, { action: '' });
		};
		const about = `Score of ${key}: ${rounded(score)}`;
		return plainButton(rounded(score), explain, { 'aria-label': about });
	}
}

const byRelevance = () => h('option', { value: '' }, 'Relevance');

const rounded = (n) => (n === undefined ? '' : String(Number(Number(n).toPrecision(3))));

const splitOrder = (text) => [text.slice(0, text.lastIndexOf(' ')), text.slice(text.lastIndexOf(' ') + 1)];

// formatValue formats a field for display. JSON values arrive as arrays, even when there is only one.
/**
 * @param {unknown} value
 * @param {{json?: boolean}} index
 */
function formatValue(value, { json }) {
	if (!json || typeof value !== 'string' || !value.startsWith('[')) {
		return value;
	}
	try {
		return parseExact(value)
			.map((item) => (typeof item === 'string' ? item : JSON.stringify(item)))
			.join(', ');
	} catch {
		return value; // truncated JSON
	}
}

// readVector returns a document's vector in the binary form of a query parameter, or null.
/**
 * @param {Context} ctx
 * @param {{json?: boolean}} index
 */
async function readVector(ctx, { json }, { identifier, number }, key) {
	if (!json) {
		return ctx.run('HGET', key, identifier);
	}
	const found = JSON.parse(await ctx.run('JSON.GET', key, identifier));
	const numbers = [found].flat(2);
	const kinds = { FLOAT32: Float32Array, FLOAT64: Float64Array };
	return kinds[number] && numbers.length > 0 ? new Bytes(new Uint8Array(new kinds[number](numbers).buffer)) : null;
}

// renderError returns the elements that explain a failed search.
/** @param {Context} ctx */
function renderError(error, query, ctx) {
	const { message } = error;
	const offset = /offset (\d+)/.exec(message)?.[1];
	const elements = [h('p.error', { role: 'alert' }, message)];
	if (message.startsWith('NOPERM')) {
		elements.push(
			h('p', `${ctx.app.session.user} may not read all keys that this index covers, so it cannot be searched.`),
		);
	} else if (message.startsWith('SEARCH_INDEX_NOT_FOUND')) {
		elements.push(h('p', 'Select another index above.'));
	} else if (offset !== undefined) {
		const bytes = new TextEncoder().encode(query);
		const at = Number(offset);
		const text = (part) => new TextDecoder().decode(part);
		elements.push(h('p.wrong', h('code', text(bytes.slice(0, at)), h('mark', text(bytes.slice(at)) || ' '))));
		const isUnknown = message.startsWith('SEARCH_SYNTAX Unknown field');
		const help = isUnknown
			? 'The fields of this index are listed above the query.'
			: 'Escape punctuation such as - . @ in a term or a tag with a backslash.';
		elements.push(h('p.muted', help));
	}
	return elements;
}
