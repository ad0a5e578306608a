// Searching in one index: the query, the documents that it finds, and how the server has understood it.

import { Bytes, nameOf } from '../../api.js';
import { dialog, h, inUse } from '../../ui.js';
import { brief, elements, offer, shown } from '../values/elements.js';
import { exact } from '../values/tree.js';
import { branch, explanation, scoreTree } from './explain.js';
import { readFound, readIndex } from './indexes.js';
import { queryField } from './query.js';

const page = 20; // documents that are read at a time
const columnsMax = 8; // fields that the table shows
const lookEvery = 1000; // milliseconds, while an index is being filled
const likeMax = 100; // documents that are near to another one
const distance = '__distance'; // its name in replies

export class Search {
	// It fills a panel with an index, of which only the name is known. remove is called to delete the index.
	constructor(view, name, panel, remove) {
		this.leave = new AbortController();
		this.view = view;
		this.ctx = view.within(this.leave.signal);
		this.name = name;
		this.index = { name, fields: null };
		this.query = queryField(
			this.ctx,
			() => this.index,
			() => this.go(),
		);
		this.order = h('select', { name: 'order', 'aria-label': 'Order', onchange: () => this.go() }, bestFirst());
		this.fields = h('p.fields');
		this.like = h('p.like', { hidden: true });
		this.found = h('div.found');
		this.explanation = explanation(
			this.ctx,
			() => this.command('FT.EXPLAIN'),
			() => this.command('FT.PROFILE'),
		);
		this.query.el.querySelector('button').before(this.order);
		panel.replaceChildren(
			h(
				'header',
				h('h2', nameOf(name)),
				view.may('FT.DROPINDEX') &&
					h('button', { type: 'button', onclick: () => remove(name) }, 'Delete index'),
			),
			this.fields,
			this.query.el,
			this.like,
			this.explanation.el,
			this.found,
		);
		this.known = this.look();
	}

	end() {
		this.leave.abort();
	}

	// look finds out which fields there are.
	async look() {
		if (!this.ctx.may('FT.INFO')) {
			return;
		}
		const [reply] = await this.ctx.runAll([['FT.INFO', this.name]]).catch((error) => [error]);
		this.index = readIndex(this.name, reply);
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
		);
		const sortable = (fields ?? []).filter((field) => field.sortable);
		const { value } = this.order;
		this.order.replaceChildren(
			bestFirst(),
			...sortable.flatMap(({ name }) => [
				h('option', { value: name + ' ASC' }, `${name}, least first`),
				h('option', { value: name + ' DESC' }, `${name}, most first`),
			]),
		);
		this.order.value = value;
	}

	// go searches for what the visitor has entered; the address has it, too.
	go(like) {
		const { value } = this.query.input;
		const path = [this.name, ...(value || like ? [value] : []), ...(like ? [like] : [])];
		if (String(path) === String(this.view.path)) {
			this.run(value, like);
		} else {
			this.view.go('search', ...path);
		}
	}

	// run shows what a query finds, or, of that, what is nearest to the document at the key like.
	async run(query, like) {
		const mine = (this.running = {});
		if (this.query.input.value !== query) {
			this.query.input.value = query;
		}
		const text = query.trim() || '*';
		try {
			await this.known;
			const search = like === undefined ? { text, params: [] } : await this.nearTo(text, like);
			if (mine !== this.running) {
				return;
			}
			this.search = search;
			this.like.hidden = like === undefined;
			const first = await this.read(0);
			if (mine === this.running) {
				await this.show(first);
				this.explanation.changed();
				this.wait(mine);
			}
		} catch (error) {
			if (mine === this.running && !this.ctx.signal.aborted) {
				this.found.replaceChildren(...trouble(error, text, this.ctx));
				this.explanation.el.hidden = true;
			}
		}
	}

	// wait searches again while the index is being filled, since it finds more then.
	async wait(mine) {
		while (this.index.filled < 1 && mine === this.running && !this.ctx.signal.aborted) {
			await this.ctx.pause(lookEvery);
			if (mine === this.running && !inUse()) {
				await this.ctx.try(async () => (await this.look(), await this.show(await this.read(0))));
			}
		}
	}

	// nearTo is a search by the vector of a document, among those that a query finds.
	async nearTo(text, key) {
		const field = this.vectorField();
		const vector = field && (await readVector(this.ctx, this.index, field, key));
		if (!vector) {
			throw new Error(`${nameOf(key)} has no vector in this index.`);
		}
		const stop = h('button.plain', { type: 'button', onclick: () => this.go() }, 'Show all');
		this.like.replaceChildren(`Those most like ${nameOf(key)}, by ${field.name}. `, stop);
		return {
			text: `${text === '*' ? text : `(${text})`}=>[KNN ${likeMax} @${field.name} $v AS ${distance}]`,
			params: ['PARAMS', 2, 'v', vector],
			near: true,
		};
	}

	vectorField() {
		return this.index.fields?.find(({ type }) => type === 'VECTOR');
	}

	command(name, ...options) {
		const { text, params } = this.search;
		const query = name === 'FT.PROFILE' ? ['SEARCH', 'QUERY', text] : [text];
		// From dialect 3 on JSON has all values that a path leads to, and not the first one.
		return [name, this.name, ...query, ...options, ...params, 'DIALECT', this.index.json ? 3 : 2];
	}

	async read(from) {
		const { near } = this.search;
		const wanted = this.index.fields && [...(near ? [distance] : []), ...this.columns().map(({ name }) => name)];
		const order = near ? [distance, 'ASC'] : this.order.value ? splitOrder(this.order.value) : null;
		const options = [
			'WITHSCORES',
			...(wanted ? ['RETURN', wanted.length, ...wanted] : []),
			...(order ? ['SORTBY', ...order] : []),
			...['LIMIT', from, page],
		];
		return readFound(await brief(this.ctx).run(...this.command('FT.SEARCH', ...options)));
	}

	// columns are the fields that the table shows: without FT.INFO those of the documents that were found.
	columns(rows) {
		const { fields } = this.index;
		const found = () => [...new Set(rows.flatMap(([, , values]) => [...values.keys()]))].map((name) => ({ name }));
		return (fields ? fields.filter(({ type }) => type !== 'VECTOR') : found()).slice(0, columnsMax);
	}

	// show fills the table with the first documents; the others are read when they are wanted.
	async show(first) {
		const { index, ctx } = this;
		if (first.total === 0) {
			const part = index.filled < 1 ? ' The index is not complete yet.' : '';
			this.found.replaceChildren(h('p.empty', `No document matches.${part}`));
			return;
		}
		const canCompare = this.vectorField() && ctx.may(index.json ? 'JSON.GET' : 'HGET');
		const list = elements(ctx, {
			noun: 'document',
			columns: [
				{
					title: 'Key',
					cell: ([key]) =>
						h('button.plain.key', { type: 'button', onclick: () => ctx.go('keys', key) }, nameOf(key)),
				},
				this.search.near
					? { title: 'Distance', number: true, cell: ([, , fields]) => rounded(fields.get(distance)) }
					: { title: 'Score', number: true, cell: ([key, score]) => this.score(key, score) },
				...this.columns(first.rows).map(({ name, type }) => ({
					title: name,
					number: type === 'NUMERIC',
					cell: ([, , fields]) => shown(plain(fields.get(name), index)),
				})),
			],
			buttons: canCompare && (([key]) => offer(ctx, 'FT.SEARCH', 'Similar', key, () => this.go(key))),
			live: false,
		});
		const more = async (from) => {
			const found = from === null ? first : await this.read(from);
			const next = (from ?? 0) + page;
			return [found.rows, next < first.total ? next : null];
		};
		const warnings = first.warnings.map((text) => h('p.error', text));
		this.found.replaceChildren(...warnings, list.el);
		await list.show(more, () => first.total);
	}

	// score is a number that tells, if it is clicked, how it came about.
	score(key, score) {
		const explain = async () => {
			const options = ['NOCONTENT', 'WITHSCORES', 'EXPLAINSCORE', 'INKEYS', 1, key, 'LIMIT', 0, 1];
			const reply = await this.ctx.run(...this.command('FT.SEARCH', ...options));
			const why = reply instanceof Map ? reply.get('results')[0]?.get('score') : reply[2];
			await dialog('Why this score?', why ? branch(scoreTree(why[1])) : h('p', 'It is found no more.'), {
				action: '',
			});
		};
		const about = `Score of ${key}: ${rounded(score)}`;
		const onclick = () => this.ctx.try(explain);
		return h('button.plain', { type: 'button', 'aria-label': about, onclick }, rounded(score));
	}
}

const bestFirst = () => h('option', { value: '' }, 'Best first');

const rounded = (n) => (n === undefined ? '' : String(Number(Number(n).toPrecision(3))));

const splitOrder = (text) => [text.slice(0, text.lastIndexOf(' ')), text.slice(text.lastIndexOf(' ') + 1)];

// plain is a field's value as it is shown: those of JSON come as lists, also if there is one.
function plain(value, { json }) {
	if (!json || typeof value !== 'string' || !value.startsWith('[')) {
		return value;
	}
	try {
		return exact(value)
			.map((one) => (typeof one === 'string' ? one : JSON.stringify(one)))
			.join(', ');
	} catch {
		return value; // only its beginning was read
	}
}

// readVector returns the vector of a document as queries want it, null if there is none.
async function readVector(ctx, { json }, { identifier, number }, key) {
	if (!json) {
		return ctx.run('HGET', key, identifier);
	}
	const found = JSON.parse(await ctx.run('JSON.GET', key, identifier));
	const numbers = [found].flat(2);
	const kinds = { FLOAT32: Float32Array, FLOAT64: Float64Array };
	return kinds[number] && numbers.length > 0 ? new Bytes(new Uint8Array(new kinds[number](numbers).buffer)) : null;
}

// trouble tells why a search has failed, and what to do.
function trouble(error, query, ctx) {
	const { message } = error;
	const offset = /offset (\d+)/.exec(message)?.[1];
	const told = [h('p.error', { role: 'alert' }, message)];
	if (message.startsWith('NOPERM')) {
		told.push(h('p', `${ctx.app.session.user} may not read all keys that this index covers, so it finds nothing.`));
	} else if (message.startsWith('SEARCH_INDEX_NOT_FOUND')) {
		told.push(h('p', 'Choose another one above.'));
	} else if (offset !== undefined) {
		const bytes = new TextEncoder().encode(query);
		const text = (part) => new TextDecoder().decode(part);
		told.push(h('p.wrong', h('code', text(bytes.slice(0, offset)), h('mark', text(bytes.slice(offset)) || ' '))));
		const isUnknown = message.startsWith('SEARCH_SYNTAX Unknown field');
		const help = isUnknown
			? 'The fields of this index stand above the query.'
			: 'Signs such as - . @ in a word or a tag need a \\ in front of them.';
		told.push(h('p.muted', help));
	}
	return told;
}
