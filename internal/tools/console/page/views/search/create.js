// The dialog for creating an index. It samples existing keys and infers the type of each field.

import { Bytes, Truncated, dataOf, pairs } from '../../api.js';
import { button, dialog, field, h, notice, plural, saveDialog, select } from '../../ui.js';
import { escapeGlob, scan } from '../keys/scan.js';
import { quoteName } from '../values/json-tree.js';

const sampleSize = 100; // keys
const maxValueBytes = 512 << 10; // limits the sample to about 50 MB of JSON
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
	if (!target) {
		return null;
	}
	const found = await sample(ctx, target.prefix);
	const kind = select({ name: 'kind', value: found.kind }, ['HASH', 'JSON']);
	const rows = h('div.schema', found.fields.map(row));
	const emptyRow = () => row({ path: '', name: '', type: 'TEXT' });
	const add = () => rows.appendChild(emptyRow()).querySelector('input').focus();
	const skipped = found.skipped ? ` ${plural(found.skipped, 'key')} could not be read, or had too much data.` : '';
	const body = [
		field('Type of the keys', {}, kind),
		h('p.muted', `Field types inferred from ${plural(found.keys, 'key')}.${skipped}`),
		h('p.muted', 'Each field has a path, a name for queries, and a type.'),
		rows,
		h('div.actions', button('Add field', add)),
	];
	return saveDialog(`Fields of ${target.name}`, body, 'Create', async () => {
		const prefix = target.prefix ? ['PREFIX', 1, target.prefix] : [];
		const schema = [...rows.children].flatMap(declaration);
		await ctx.run('FT.CREATE', target.name, 'ON', kind.value, ...prefix, 'SCHEMA', ...schema);
		notice('Index created. Existing keys are being indexed.');
		return target.name;
	});
}

// row returns the controls for a field: its path, its name in queries, its type, and the dimensions of a vector.
/** @param {{path: string, name: string, type: string, dimensions?: number}} field */
function row({ path, name, type, dimensions }) {
	const input = (label, value, more) => h('input', { 'aria-label': label, placeholder: label, value, ...more });
	const size = input('Dimensions', dimensions ?? '', { type: 'number', min: 1, hidden: type !== 'VECTOR' });
	const onchange = () => (size.hidden = choice.value !== 'VECTOR');
	const choice = select({ 'aria-label': 'Type', value: type, onchange }, [['', 'not indexed'], ...types]);
	return h('div', input('Field or JSON path', path), input('Name in queries', name), choice, size);
}

// declaration returns the arguments of FT.CREATE for a row.
function declaration(row) {
	const [path, name, type, dimensions] = [...row.children].map(({ value }) => value);
	const options = {
		VECTOR: ['HNSW', 6, 'TYPE', 'FLOAT32', 'DIM', dimensions, 'DISTANCE_METRIC', 'COSINE'],
		NUMERIC: ['SORTABLE'],
	};
	return path && type ? [path, 'AS', name || nameOfPath(path), type, ...(options[type] ?? [])] : [];
}

// sample reads some keys with the prefix and returns {kind, keys, skipped, fields: [{name, path, type, dimensions}]}.
// It uses either hashes or JSON documents, whichever type it finds first.
/** @param {Context} ctx */
async function sample(ctx, prefix) {
	const pattern = escapeGlob(prefix, '', '*');
	const keys = [];
	let type = '';
	for await (const { keys: some, node } of scan(ctx, pattern)) {
		const all = await ctx.forNode(node).runOptional(some.map((key) => ['TYPE', key]));
		type ||= all.find((type) => type === 'hash' || type === 'ReJSON-RL') ?? '';
		keys.push(...some.filter((_, i) => all[i] === type));
		if (keys.length >= sampleSize) {
			break;
		}
	}
	const json = type === 'ReJSON-RL';
	const read = keys.slice(0, sampleSize).map((key) => [json ? 'JSON.GET' : 'HGETALL', key]);
	const replies = await ctx.withTruncation(maxValueBytes).runOptional(read);
	const whole = replies.filter((reply) => reply && !(reply instanceof Truncated));
	const found = whole.flatMap((reply) => (json ? leaves(JSON.parse(reply), '$') : pairs(reply)));
	const byPath = Map.groupBy(found, ([path]) => String(path));
	const fields = [];
	for (const [path, all] of byPath) {
		const values = all.map(([, value]) => value);
		const field = { path, name: nameOfPath(path), ...(json ? inferJSONType(values) : inferHashType(values)) };
		while (fields.some(({ name }) => name === field.name)) {
			field.name += '_';
		}
		fields.push(...(values.every((value) => value === container) ? [] : [field]));
	}
	return { kind: json ? 'JSON' : 'HASH', keys: whole.length, skipped: read.length - whole.length, fields };
}

// nameOfPath returns a name that needs no escapes in a query.
const nameOfPath = (path) => path.match(/[\p{L}\p{N}_]+/gu)?.join('_') ?? path;

const container = Symbol('an object, or an array that is not only of numbers');

// leaves returns [path, value] for each part of a JSON value that is not null. An array of numbers is one part.
function leaves(value, path) {
	const isArray = Array.isArray(value);
	if (typeof value !== 'object' || (isArray && value.length > 0 && value.every((n) => typeof n === 'number'))) {
		return [[path, value]];
	}
	const step = (name) => (/^[\p{L}_][\p{L}\p{N}_]*$/u.test(name) ? '.' + name : `[${quoteName(name)}]`);
	const parts = Object.entries(value ?? {}).flatMap(([name, item]) =>
		leaves(item, path + (isArray ? '[*]' : step(name))),
	);
	return value === null ? [] : [[path, container], ...parts];
}

// The functions below return {type, dimensions} for a field with some values. A value of another type would keep its
// whole document out of the index, so they propose only a type that fits all, or none.

function inferJSONType(values) {
	const all = (test) => values.every(test);
	const { length } = values[0];
	if (length >= minVectorLength && all((value) => Array.isArray(value) && value.length === length)) {
		return { type: 'VECTOR', dimensions: length };
	}
	if (all((value) => typeof value === 'number' || Array.isArray(value))) {
		return { type: 'NUMERIC' };
	}
	if (all((value) => typeof value === 'string')) {
		return inferTextType(values);
	}
	return { type: all((value) => ['string', 'boolean'].includes(typeof value)) ? 'TAG' : '' };
}

function inferHashType(values) {
	if (values.some((value) => (value.prefix ?? value) instanceof Bytes)) {
		const [length, ...others] = new Set(values.map((value) => (value.prefix ? value : dataOf(value)).length));
		return length % 4 === 0 && others.length === 0 ? { type: 'VECTOR', dimensions: length / 4 } : { type: '' };
	}
	const isNumber = (text) => /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text) && isFinite(text);
	return values.every(isNumber) ? { type: 'NUMERIC' } : inferTextType(values.map(String));
}

function inferTextType(texts) {
	const isPlace = (text) => {
		const [, longitude, latitude] = /^-?(\d+(?:\.\d+)?),-?(\d+(?:\.\d+)?)$/.exec(text) ?? [];
		return Number(longitude) <= 180 && Number(latitude) <= 85;
	};
	const isShort = texts.every((text) => text.length <= maxTagLength);
	const isRepeated = new Set(texts).size * 2 <= texts.length;
	const isTag = isShort && (isRepeated || texts.every((text) => /^\S+$/.test(text)));
	return { type: texts.every(isPlace) ? 'GEO' : isTag ? 'TAG' : 'TEXT' };
}
