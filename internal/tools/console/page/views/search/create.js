// Making an index from keys that are there: some are read, and each field gets the type that suits its values.

import { Bytes, Cut, pairs } from '../../api.js';
import { dialog, field, h, notice, plural } from '../../ui.js';
import { scan } from '../keys/scan.js';
import { brief } from '../values/elements.js';

const sampled = 100; // keys that are read
const vectorMin = 8; // numbers in a list from which on it is taken for a vector
const tagMax = 32; // characters up to which a text may be a tag
const types = ['TEXT', 'TAG', 'NUMERIC', 'GEO', 'VECTOR'];

// createIndex asks for an index and makes it. It returns the name, or null if none was made.
export async function createIndex(ctx) {
	const where = await dialog(
		'New index',
		[
			field('Name', { name: 'name', required: true, spellcheck: 'false' }),
			field('Keys that begin with', { name: 'prefix', placeholder: 'product:', spellcheck: 'false' }),
		],
		{ action: 'Next' },
	);
	let found = null;
	if (!where || !(await ctx.try(async () => (found = await sample(ctx, where.prefix))))) {
		return null;
	}
	const { json, keys, fields } = found;
	const answer = await dialog(
		`${where.name}: ${json ? 'JSON documents' : 'hashes'}`,
		[h('p.muted', `${plural(keys, 'key')} of this prefix suggest these types.`), h('div.schema', fields.map(row))],
		{ action: 'Create' },
	);
	if (!answer) {
		return null;
	}
	const chosen = fields.filter((_, i) => answer['type' + i]);
	const schema = chosen.flatMap((one) => [
		...(one.path === one.name ? [one.name] : [one.path, 'AS', one.name]),
		...declaration(answer['type' + fields.indexOf(one)], one),
	]);
	const made = await ctx.try(async () => {
		const prefix = where.prefix ? ['PREFIX', 1, where.prefix] : [];
		await ctx.run('FT.CREATE', where.name, 'ON', json ? 'JSON' : 'HASH', ...prefix, 'SCHEMA', ...schema);
		notice('The index is being filled.');
	});
	return made ? where.name : null;
}

const row = ({ name, type, dimensions }, i) =>
	field(
		name,
		{},
		h(
			'select',
			{ name: 'type' + i },
			h('option', { value: '' }, 'not indexed'),
			types
				.filter((one) => one !== 'VECTOR' || dimensions)
				.map((one) => h('option', { value: one, selected: one === type }, one)),
		),
	);

function declaration(type, { dimensions }) {
	switch (type) {
		case 'VECTOR':
			return [type, 'HNSW', 6, 'TYPE', 'FLOAT32', 'DIM', dimensions, 'DISTANCE_METRIC', 'COSINE'];
		case 'NUMERIC':
			return [type, 'SORTABLE'];
	}
	return [type];
}

// sample reads some keys: {json, keys, fields: [{name, path, type, dimensions}]}. They are hashes or documents, whatever
// is found first.
async function sample(ctx, prefix) {
	const pattern = prefix.replace(/[*?[\]\\]/g, '\\$&') + '*';
	const keys = [];
	let kind = '';
	for await (const { keys: some, node } of scan(ctx, pattern)) {
		const all = await ctx.runAll(
			some.map((key) => ['TYPE', key]),
			{ node },
		);
		kind ||= all.find((type) => type === 'hash' || type === 'ReJSON-RL') ?? '';
		keys.push(...some.filter((_, i) => all[i] === kind));
		if (keys.length >= sampled) {
			break;
		}
	}
	if (keys.length === 0) {
		throw new Error(`No hash and no JSON document has a key that begins with ${prefix || 'anything'}.`);
	}
	const json = kind !== 'hash';
	const read = keys.slice(0, sampled).map((key) => (json ? ['JSON.GET', key] : ['HGETALL', key]));
	const values = new Map(); // by path
	for (const reply of await brief(ctx).runAll(read)) {
		for (const [path, value] of json ? leaves(reply) : pairs(reply ?? [])) {
			values.set(path, [...(values.get(path) ?? []), value]);
		}
	}
	const fields = [...values].map(([path, all]) => ({ path, name: nameOfPath(String(path)), ...guess(all) }));
	return { json, keys: read.length, fields };
}

const nameOfPath = (path) => path.replace(/^\$\.|\[\*\]/g, '').replaceAll('.', '_');

// leaves are the values in a document with their paths. Of one that is long only the beginning was read: it has none.
function leaves(text) {
	if (typeof text !== 'string') {
		return [];
	}
	const found = [];
	const walk = (value, path) => {
		const isVector = Array.isArray(value) && value.length >= vectorMin && value.every((n) => typeof n === 'number');
		if (isVector || value === null || typeof value !== 'object') {
			found.push([path, value]);
		} else if (Array.isArray(value)) {
			value.forEach((one) => walk(one, path + '[*]'));
		} else {
			Object.entries(value)
				.filter(([name]) => /^[\p{L}_][\p{L}\p{N}_]*$/u.test(name))
				.forEach(([name, one]) => walk(one, `${path}.${name}`));
		}
	};
	walk(JSON.parse(text), '$');
	return found;
}

// guess is the type that suits values: {type, dimensions}.
function guess(values) {
	const [first] = values;
	const length = first instanceof Cut ? first.length : first?.data?.length;
	if (Array.isArray(first)) {
		return { type: 'VECTOR', dimensions: first.length };
	}
	if (first instanceof Bytes || first?.begin instanceof Bytes) {
		return length % 4 === 0 ? { type: 'VECTOR', dimensions: length / 4 } : { type: '' };
	}
	const texts = values.map(String);
	const all = (test) => texts.every((text) => test.test(text));
	if (all(/^-?\d+(\.\d+)?(e[+-]?\d+)?$/i)) {
		return { type: 'NUMERIC' };
	}
	if (all(/^-?\d+(\.\d+)?,\s*-?\d+(\.\d+)?$/)) {
		return { type: 'GEO' };
	}
	const isShort = texts.every((text) => text.length <= tagMax);
	const isRepeated = new Set(texts).size * 2 <= texts.length;
	return { type: isShort && (isRepeated || all(/^\S+$/)) ? 'TAG' : 'TEXT' };
}
