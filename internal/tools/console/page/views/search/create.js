// The dialog for creating an index. It samples existing keys and infers the type of each field.

import { Bytes, Truncated, pairs } from '../../api.js';
import { dialog, field, h, notice, plural } from '../../ui.js';
import { scan } from '../keys/scan.js';
import { forPreview } from '../values/elements.js';

const sampleSize = 100; // keys
const minVectorLength = 8; // an array with at least this many numbers is taken for a vector
const maxTagLength = 32; // longer strings are never taken for tags
const types = ['TEXT', 'TAG', 'NUMERIC', 'GEO', 'VECTOR'];

// createIndex prompts for a definition and creates the index. It returns the name, or null if none was created.
/** @param {Context} ctx */
export async function createIndex(ctx) {
	const target = await dialog(
		'New index',
		[
			field('Name', { name: 'name', required: true, spellcheck: 'false' }),
			field('Key prefix', { name: 'prefix', placeholder: 'product:', spellcheck: 'false' }),
		],
		{ action: 'Next' },
	);
	/** @type {Awaited<ReturnType<typeof sample>>} */
	let found = null;
	if (!target || !(await ctx.try(async () => (found = await sample(ctx, target.prefix))))) {
		return null;
	}
	const { json, keys, fields } = found;
	const answer = await dialog(
		`${target.name}: ${json ? 'JSON documents' : 'hashes'}`,
		[h('p.muted', `Field types inferred from ${plural(keys, 'key')}:`), h('div.schema', fields.map(row))],
		{ action: 'Create' },
	);
	if (!answer) {
		return null;
	}
	const chosen = fields.filter((_, i) => answer['type' + i]);
	const schema = chosen.flatMap((item) => [
		...(item.path === item.name ? [item.name] : [item.path, 'AS', item.name]),
		...declaration(answer['type' + fields.indexOf(item)], item),
	]);
	const created = await ctx.try(async () => {
		const prefix = target.prefix ? ['PREFIX', 1, target.prefix] : [];
		await ctx.run('FT.CREATE', target.name, 'ON', json ? 'JSON' : 'HASH', ...prefix, 'SCHEMA', ...schema);
		notice('Index created. Existing keys are being indexed.');
	});
	return created ? target.name : null;
}

/** @param {{name: string, type: string, dimensions?: number}} field */
const row = ({ name, type, dimensions }, i) =>
	field(
		name,
		{},
		h(
			'select',
			{ name: 'type' + i },
			h('option', { value: '' }, 'not indexed'),
			types
				.filter((item) => item !== 'VECTOR' || dimensions)
				.map((item) => h('option', { value: item, selected: item === type }, item)),
		),
	);

/**
 * @param {string} type
 * @param {{dimensions?: number}} field
 */
function declaration(type, { dimensions }) {
	switch (type) {
		case 'VECTOR':
			return [type, 'HNSW', 6, 'TYPE', 'FLOAT32', 'DIM', dimensions, 'DISTANCE_METRIC', 'COSINE'];
		case 'NUMERIC':
			return [type, 'SORTABLE'];
	}
	return [type];
}

// sample reads some keys with the prefix and returns {json, keys, fields: [{name, path, type, dimensions}]}. It uses
// either hashes or JSON documents, whichever type it finds first.
/** @param {Context} ctx */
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
		if (keys.length >= sampleSize) {
			break;
		}
	}
	if (keys.length === 0) {
		throw new Error(`No hashes or JSON documents match ${prefix}*.`);
	}
	const json = kind !== 'hash';
	const read = keys.slice(0, sampleSize).map((key) => (json ? ['JSON.GET', key] : ['HGETALL', key]));
	const values = new Map(); // by path
	for (const reply of await forPreview(ctx).runAll(read)) {
		for (const [path, value] of json ? leaves(reply) : pairs(reply ?? [])) {
			values.set(path, [...(values.get(path) ?? []), value]);
		}
	}
	const fields = [...values].map(([path, all]) => ({ path, name: nameOfPath(String(path)), ...inferType(all) }));
	return { json, keys: read.length, fields };
}

const nameOfPath = (path) => path.replace(/^\$\.|\[\*\]/g, '').replaceAll('.', '_');

// leaves returns [path, value] for each scalar and vector in a JSON document. A truncated document yields nothing.
function leaves(text) {
	if (typeof text !== 'string') {
		return [];
	}
	const found = [];
	const walk = (value, path) => {
		const isVector =
			Array.isArray(value) && value.length >= minVectorLength && value.every((n) => typeof n === 'number');
		if (isVector || value === null || typeof value !== 'object') {
			found.push([path, value]);
		} else if (Array.isArray(value)) {
			value.forEach((item) => walk(item, path + '[*]'));
		} else {
			Object.entries(value)
				.filter(([name]) => /^[\p{L}_][\p{L}\p{N}_]*$/u.test(name))
				.forEach(([name, item]) => walk(item, `${path}.${name}`));
		}
	};
	walk(JSON.parse(text), '$');
	return found;
}

// inferType returns {type, dimensions} for a field with these values.
function inferType(values) {
	const [first] = values;
	const length = first instanceof Truncated ? first.length : first?.data?.length;
	if (Array.isArray(first)) {
		return { type: 'VECTOR', dimensions: first.length };
	}
	if (first instanceof Bytes || first?.prefix instanceof Bytes) {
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
	const isShort = texts.every((text) => text.length <= maxTagLength);
	const isRepeated = new Set(texts).size * 2 <= texts.length;
	return { type: isShort && (isRepeated || all(/^\S+$/)) ? 'TAG' : 'TEXT' };
}
