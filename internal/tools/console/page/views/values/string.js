// The editor for strings, shown as text, JSON, decoded data, bytes, bits or a HyperLogLog.

import { Bytes, Truncated, dataOf, decodeValue, displayName } from '../../api.js';
import { keyIsGone } from '../../checked-write.js';
import { EscapeSwitch } from '../../escapes.js';
import { refreshNow } from '../../refresh.js';
import { button, bytes, count, field, h, notice, plural, redraw } from '../../ui.js';
import { refreshInterval, tool, writers } from './elements.js';
import { formatJSON, jsonTree, newExpansion, parseJSON, replaceAt } from './json-tree.js';
import { promptValues } from './prompt.js';
import { mayBeEncoded, openButton, paginate, treeOrText } from './viewer.js';

const maxTextBytes = 256 * 1024; // longer strings are truncated and read-only
const hexPage = 4096; // bytes per page
const bitsPage = 512; // bits per page

/** @type {ValueEditor} */
export default {
	type: 'string',
	read: 'GETRANGE',
	uses: ['SET', 'SETRANGE', 'SETBIT', 'BITCOUNT', 'PFCOUNT', 'PFADD', 'PFMERGE'],
	create: { command: 'SET', fields: { value: ['Value'] }, args: ({ value }) => [value, 'NX'] },

	mount(el, ctx, key, draft) {
		const box = h('div.body');
		const choice = h('select', { name: 'as', onchange: refreshNow });
		const kept = { expanded: newExpansion(), bytes: { begin: 0 }, bits: { begin: 0 } }; // across refreshes
		let drawn = {};
		ctx.every(refreshInterval, async () => {
			const [length, value] = await ctx.withTruncation(maxTextBytes).runAll([['STRLEN', key], readCommand(key)]);
			const string = { ctx, key, length, value, draft, kept, ...writers(ctx, key) };
			const now = { content: length + displayName(value), format: choice.value };
			// The bytes and bits may be from beyond what has just been read.
			const isSame =
				now.content === drawn.content &&
				!(value instanceof Truncated && ['Bytes', 'Bits'].includes(now.format));
			const isEdited = () => drawn.format === 'Text' && choice.value === 'Text' && draft.text !== undefined;
			if (isEdited() || (isSame && now.format === drawn.format)) {
				return;
			}
			const formats = await formatsOf(string);
			const format = formats.has(now.format) ? now.format : [...formats.keys()][0];
			const content = h('div');
			await formats.get(format)(content, string);
			if (isEdited() || choice.value !== now.format) {
				return; // the user has acted meanwhile
			}
			choice.replaceChildren(
				...[...formats.keys()].map((name) => h('option', { selected: name === format }, name)),
			);
			redraw(box, ...content.childNodes);
			drawn = { ...now, format };
			if (!box.isConnected) {
				el.append(h('div.filter', field('Show as', {}, choice)), box);
			}
		});
	},
};

// readCommand reads one byte more than the longest editable value.
const readCommand = (key) => ['GETRANGE', key, 0, maxTextBytes];

// formatsOf returns the functions that can show a string, by name. The first is the default.
async function formatsOf({ ctx, value, draft }) {
	const isHyperLogLog = String(value).startsWith('HYLL') && ctx.may('PFCOUNT');
	const shouldDecode = !(value instanceof Truncated) && !isHyperLogLog && mayBeEncoded(value);
	const { steps, text } = shouldDecode ? await decodeValue(value, ctx.signal) : { steps: ['hex'], text: '' };
	const decoded = steps[0] && steps[0] !== 'hex' && [steps.join(', then '), (box) => box.append(treeOrText(text))];
	const formats = [
		// Much binary data matches protobuf by chance.
		(draft.text !== undefined || steps[0] === 'protobuf') && ['Text', showText],
		isHyperLogLog && ['HyperLogLog', showHyperLogLog],
		decoded,
		['Text', showText],
		parseJSON(value) && ['JSON', showJSON],
		['Bytes', showHex],
		['Bits', showBits],
	];
	return new Map(/** @type {[string, Function][]} */ (formats.filter(Boolean)));
}

// save writes the string, checking first that it is still base.
async function save({ key, replace }, base, text) {
	const result = await replace(readCommand(key), base, [['SET', key, text, 'XX', 'KEEPTTL']], { refusal: keyIsGone });
	if (result === 'done') {
		notice('Saved.');
	}
	return result;
}

function showJSON(box, string) {
	const { ctx, key, value, kept } = string;
	const saveScalar = async (scalar, edited) => {
		const now = await ctx.view.run(...readCommand(key));
		return save(string, now, replaceAt(now, scalar, edited));
	};
	box.append(jsonTree(value, ctx.may('SET') && saveScalar, kept.expanded));
}

function showText(box, string) {
	const { ctx, key, length, value, draft } = string;
	const escapes = new EscapeSwitch();
	const isCut = value instanceof Truncated && draft.text === undefined;
	let base = draft.base ?? value.prefix ?? value;
	const editable = !isCut && ctx.may('SET');
	const text = h('textarea', { 'aria-label': 'Value', spellcheck: 'false', readonly: !editable });
	escapes.add(text, draft.text ?? base);
	const remember = () => {
		const edited = escapes.read(text);
		const isEdited = displayName(edited) !== displayName(base);
		Object.assign(draft, { text: isEdited ? edited : undefined, base: isEdited ? base : undefined });
	};
	text.addEventListener('input', remember);
	const format = () => {
		if (parseJSON(escapes.read(text))) {
			escapes.write(text, formatJSON(escapes.read(text)));
			remember();
		}
	};
	const saveText = async () => {
		const edited = escapes.read(text);
		const result = await save(string, base, edited);
		if (result) {
			base = result === 'done' ? edited : base;
			escapes.write(text, result === 'done' ? escapes.read(text) : base);
			remember();
			refreshNow();
		}
	};
	const open = openButton(() => ctx.run('GETRANGE', key, 0, -1));
	box.append(
		text,
		h(
			'div.actions',
			isCut && h('span.muted', `The first ${bytes(maxTextBytes)} of ${bytes(length)}.`, open),
			escapes.el,
			parseJSON(value) && button('Format JSON', format),
			editable && button('Save', saveText, { class: 'primary' }),
		),
	);
}

const hex = (n, width) => n.toString(16).padStart(width, '0');

function showHex(box, { ctx, key, length, kept, replace }) {
	let page = null; // [command, reply] of the displayed page
	const fields = {
		offset: ['Offset', '0', { type: 'number', min: 0, required: true }],
		data: ['Hex bytes, such as 0a ff', '', { required: true, inputmode: 'text' }],
	};
	const change =
		(seen) =>
		({ offset, data }) => {
			const digits = data.replace(/\s/g, '');
			if (!/^([0-9a-f]{2})+$/i.test(digits)) {
				throw new Error('Enter two hexadecimal digits per byte.');
			}
			const command = ['SETRANGE', key, offset, Bytes.parse(digits.replace(/../g, '\\x$&'))];
			return replace(...seen, [command]);
		};
	const edit = () => promptValues('Change bytes', fields, change(page));
	box.append(h('div.actions', tool(ctx, 'SETRANGE', 'Change bytes', edit)));
	const readPage = async (begin) => {
		const command = ['GETRANGE', key, begin, begin + hexPage - 1];
		page = [command, await ctx.run(...command)];
		const data = dataOf(page[1]);
		const lines = [];
		for (let i = 0; i < data.length; i += 16) {
			const row = [...data.slice(i, i + 16)];
			const text = row.map((b) => (b >= 0x20 && b < 0x7f ? String.fromCharCode(b) : '·')).join('');
			const digits = row.map((b) => hex(b, 2)).join(' ');
			lines.push(`${hex(begin + i, 8)}  ${digits.padEnd(48)} ${text}`);
		}
		return [h('pre', { tabindex: 0, role: 'region', 'aria-label': 'Bytes' }, lines.join('\n'))];
	};
	return paginate(box, length, hexPage, 'byte', readPage, kept.bytes);
}

async function showBits(box, { ctx, key, length, kept, replace }) {
	const flip = (i, bit) => replace(['GETBIT', key, i], bit, [['SETBIT', key, i, 1 - bit]]);
	box.append(h('span.muted', ctx.may('BITCOUNT') && plural(await ctx.run('BITCOUNT', key), 'bit') + ' set'));
	const readPage = async (begin) => {
		const data = dataOf(await ctx.run('GETRANGE', key, begin / 8, (begin + bitsPage) / 8 - 1));
		const bits = [...data].flatMap((byte) => [...byte.toString(2).padStart(8, '0')]);
		const cells = bits.map((bit, i) => {
			const attributes = { class: 'bit', title: `bit ${begin + i}` };
			return tool(ctx, 'SETBIT', bit, () => flip(begin + i, bit), attributes) || h('span', attributes, bit);
		});
		return [h('div.bits', cells)];
	};
	await paginate(box, length * 8, bitsPage, 'bit', readPage, kept.bits);
}

async function showHyperLogLog(box, { ctx, key, extend }) {
	const action = (command, text, title, label) =>
		tool(ctx, command, text, () =>
			promptValues(title, { value: [label, '', {}] }, ({ value }) => extend([command, key, value]), 'Add'),
		);
	box.append(
		h(
			'p.figure',
			h('strong', count(await ctx.run('PFCOUNT', key))),
			' distinct elements (estimate, standard error 0.81 %)',
		),
		h(
			'div.actions',
			action('PFADD', 'Add element', 'Add an element', 'Element'),
			action('PFMERGE', 'Merge', 'Add all elements of another HyperLogLog', 'Source key'),
		),
	);
}
