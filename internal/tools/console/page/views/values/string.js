// The editor for strings, shown as text, JSON, decoded data, bytes, bits or a HyperLogLog.

import { Bytes, decodeValue } from '../../api.js';
import { checkedWrite } from '../../checked-write.js';
import { bytes, count, field, h, notice, plural } from '../../ui.js';
import { promptValues, fromField, toField } from './elements.js';
import { mayBeEncoded, treeOrText } from './viewer.js';
import { formatJSON, jsonTree, parseJSON } from './json-tree.js';

const maxTextBytes = 256 * 1024; // longer strings are truncated and read-only
const refreshInterval = 3000; // milliseconds between checks for a new value
const hexPage = 4096; // bytes per page
const bitsPage = 512; // bits per page

/** @type {ValueEditor} */
export default {
	type: 'string',
	read: 'GETRANGE',
	uses: ['SET', 'SETRANGE', 'SETBIT', 'BITCOUNT', 'PFCOUNT', 'PFADD', 'PFMERGE'],
	create: { command: 'SET', fields: { value: ['Value'] }, args: ({ value }) => [value, 'NX'] },

	async mount(el, ctx, key, reload) {
		const [length, value] = await ctx.runAll([
			['STRLEN', key],
			['GETRANGE', key, 0, maxTextBytes - 1],
		]);
		const string = { ctx, key, length, value, reload };
		const json = length <= maxTextBytes && parseJSON(value);
		const isHyperLogLog = String(value).startsWith('HYLL') && ctx.may('PFCOUNT');
		const shouldDecode = length <= maxTextBytes && !isHyperLogLog && mayBeEncoded(value);
		const decoded = shouldDecode ? await decodeValue(value, ctx.signal) : { steps: [] };
		const isKnown = decoded.steps.length > 0 && decoded.steps[0] !== 'hex';
		const formats = [
			isKnown && [decoded.steps.join(', then '), (box) => box.append(treeOrText(decoded.text))],
			['Text', showText],
			json && ['JSON', (box) => box.append(jsonTree(json, { set: ctx.may('SET') && saveTree }))],
			['Bytes', showHex],
			['Bits', showBits],
			isHyperLogLog && ['HyperLogLog', showHyperLogLog],
		].filter(Boolean);
		const box = h('div.body');
		const formatSelect = h(
			'select',
			{ name: 'as', onchange: () => show() },
			...formats.map(([name]) => h('option', name)),
		);
		const show = () => {
			box.replaceChildren();
			return ctx.try(() => formats[formatSelect.selectedIndex][1](box, string));
		};
		const saveTree = (root) => save(string, JSON.stringify(root, null, value.includes('\n') ? 2 : 0));
		// Default to text if the guess is protobuf, which much binary data matches by chance.
		formatSelect.selectedIndex = isHyperLogLog ? formats.length - 1 : Number(decoded.steps[0] === 'protobuf');
		el.append(h('form.filter', field('Show as', {}, formatSelect)), box);
		await show();
	},
};

// save writes the string, checking first that no other client has changed it.
function save({ ctx, key, value, reload }, text) {
	const seen = [
		[['TYPE', key], 'string'],
		[['GETRANGE', key, 0, maxTextBytes], value], // one byte more than the longest editable value
	];
	const describe = ([type, now]) => (type === 'none' ? null : now);
	return ctx.view.try(async () => {
		const result = await checkedWrite(ctx.view, { key, seen, describe }, ['SET', key, text, 'KEEPTTL']);
		if (result === 'done') {
			notice('Saved.');
		}
		if (result) {
			reload();
		}
	});
}

function showText(box, string) {
	const { ctx, key, length, value, reload } = string;
	const isComplete = length <= maxTextBytes;
	const editable = isComplete && ctx.may('SET');
	const shown = toField(value);
	const text = h('textarea', { 'aria-label': 'Value', spellcheck: 'false', readonly: !editable }, shown);
	const json = isComplete && parseJSON(value);
	const formatted = json && formatJSON(value);
	ctx.every(refreshInterval, async () => {
		const isUntouched = () => text.isConnected && text.value === shown && document.activeElement !== text;
		if (isComplete && isUntouched()) {
			const now = await ctx.run('GETRANGE', key, 0, maxTextBytes - 1);
			if (String(now) !== String(value) && isUntouched()) {
				reload();
			}
		}
	});
	const note = !isComplete
		? `The first ${bytes(maxTextBytes)} of ${bytes(length)}.`
		: shown === value
			? ''
			: 'Binary data is shown with escapes such as \\x00.';
	box.append(
		text,
		h(
			'div.actions',
			h('span.muted', note),
			formatted &&
				formatted !== value &&
				h('button', { type: 'button', onclick: () => (text.value = formatted) }, 'Format JSON'),
			editable &&
				h(
					'button.primary',
					{ type: 'button', onclick: () => save(string, fromField(text.value, value)) },
					'Save',
				),
		),
	);
}

// paginate adds paging controls to box. show(begin) returns the elements of the page that starts at begin.
function paginate(box, size, page, unit, show) {
	let begin = 0;
	const content = h('div.page');
	const state = h('span.muted', { role: 'status' });
	const step = (text, by) => h('button', { type: 'button', onclick: () => go(begin + by) }, text);
	const [back, forward] = [step('Back', -page), step('Next', page)];
	const at = h('input', { type: 'number', min: 0, max: Math.max(0, size - 1), 'aria-label': `Go to ${unit}` });
	async function go(to) {
		begin = Math.max(0, Math.min(to, size - 1) - (Math.min(to, size - 1) % page));
		back.disabled = begin === 0;
		forward.disabled = begin + page >= size;
		state.textContent = `${unit}s ${count(begin)} to ${count(Math.min(size, begin + page) - 1)} of ${count(size)}`;
		content.replaceChildren(...(await show(begin)));
	}
	const jump = h(
		'form',
		{
			onsubmit: (event) => {
				event.preventDefault();
				go(Number(at.value));
			},
		},
		at,
	);
	box.append(content, h('div.actions', state, size > page && [jump, back, forward]));
	return go(0);
}

const dataOf = (value) => (value instanceof Bytes ? value.data : new TextEncoder().encode(value));
const hex = (n, width) => n.toString(16).padStart(width, '0');

function showHex(box, { ctx, key, length, reload }) {
	let page = null; // [command, reply] of the displayed page
	async function edit() {
		const fields = {
			offset: ['Offset', '0', { type: 'number', min: 0 }],
			data: ['Hex bytes, such as 0a ff', '', {}],
		};
		const answer = await promptValues('Change bytes', fields);
		const digits = answer?.data.replace(/\s/g, '');
		if (!digits) {
			return;
		}
		await ctx.view.try(async () => {
			if (!/^([0-9a-f]{2})+$/i.test(digits)) {
				throw new Error('Enter two hexadecimal digits per byte.');
			}
			const seen = [[['STRLEN', key], length], page];
			const command = ['SETRANGE', key, answer.offset, Bytes.parse(digits.replace(/../g, '\\x$&'))];
			if (await checkedWrite(ctx.view, { key, seen }, command)) {
				reload();
			}
		});
	}
	const tool = ctx.may('SETRANGE') && h('button', { type: 'button', onclick: edit }, 'Change bytes');
	box.append(h('div.actions', tool));
	return paginate(box, length, hexPage, 'byte', async (begin) => {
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
	});
}

async function showBits(box, { ctx, key, length }) {
	const total = h('span.muted');
	const describe = async () => {
		total.textContent = ctx.may('BITCOUNT') ? plural(await ctx.run('BITCOUNT', key), 'bit') + ' set' : '';
	};
	const set = (button, i) =>
		ctx.try(async () => {
			const bit = Number(button.textContent);
			const seen = [[['GETBIT', key, i], bit]];
			const result = await checkedWrite(ctx.view, { key, seen }, ['SETBIT', key, i, 1 - bit]);
			if (result) {
				button.textContent = await ctx.run('GETBIT', key, i);
				await describe();
			}
		});
	box.append(total);
	await describe();
	await paginate(box, length * 8, bitsPage, 'bit', async (begin) => {
		const data = dataOf(await ctx.run('GETRANGE', key, begin / 8, (begin + bitsPage) / 8 - 1));
		const bits = [...data].flatMap((byte) => [...byte.toString(2).padStart(8, '0')]);
		const cells = bits.map((bit, i) => {
			const at = { 'aria-label': `Bit ${begin + i}`, title: `bit ${begin + i}` };
			return ctx.may('SETBIT')
				? h(
						'button.bit',
						{ type: 'button', onclick: ({ target }) => set(target, begin + i), title: at.title },
						bit,
					)
				: h('span.bit', { title: at.title }, bit);
		});
		return [h('div.bits', cells)];
	});
}

async function showHyperLogLog(box, { ctx, key, reload }) {
	const change = async (title, label, command) => {
		const answer = await promptValues(title, { value: [label, '', {}] }, 'Add');
		if (answer && (await ctx.try(() => ctx.run(command, key, answer.value)))) {
			reload();
		}
	};
	const tool = (command, text, title, label) =>
		ctx.may(command) && h('button', { type: 'button', onclick: () => change(title, label, command) }, text);
	box.append(
		h(
			'p.figure',
			h('strong', count(await ctx.run('PFCOUNT', key))),
			' distinct elements (estimate, standard error 0.81 %)',
		),
		h(
			'div.actions',
			tool('PFADD', 'Add element', 'Add an element', 'Element'),
			tool('PFMERGE', 'Merge', 'Add all elements of another HyperLogLog', 'Source key'),
		),
	);
}
