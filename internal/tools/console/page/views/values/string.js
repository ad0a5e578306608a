// Strings, as what they may hold: text, JSON, bytes, bits, or a HyperLogLog.

import { Bytes, decoded } from '../../api.js';
import { change } from '../../change.js';
import { bytes, count, field, h, notice, plural } from '../../ui.js';
import { ask, fromField, toField } from './elements.js';
import { isPacked, tree } from './open.js';
import { formatJSON, jsonTree, parseJSON } from './tree.js';

const textMax = 256 * 1024; // bytes of a text that are shown
const refreshEvery = 3000; // milliseconds between two looks whether somebody has written another one
const hexPage = 4096; // bytes
const bitsPage = 512; // bits

export default {
	type: 'string',
	read: 'GETRANGE',
	uses: ['SET', 'SETRANGE', 'SETBIT', 'BITCOUNT', 'PFCOUNT', 'PFADD', 'PFMERGE'],
	create: { command: 'SET', fields: { value: ['Value'] }, args: ({ value }) => [value, 'NX'] },

	async mount(el, ctx, key, reload) {
		const [length, value] = await ctx.runAll([
			['STRLEN', key],
			['GETRANGE', key, 0, textMax - 1],
		]);
		const string = { ctx, key, length, value, reload };
		const json = length <= textMax && parseJSON(value);
		const isSketch = String(value).startsWith('HYLL') && ctx.may('PFCOUNT');
		const mayBe = length <= textMax && !isSketch && isPacked(value);
		const packed = mayBe ? await decoded(value, ctx.signal) : { steps: [] };
		const isKnown = packed.steps.length > 0 && packed.steps[0] !== 'hex';
		const ways = [
			isKnown && [packed.steps.join(', then '), (box) => box.append(tree(packed.text))],
			['Text', showText],
			json && ['JSON', (box) => box.append(jsonTree(json, { set: ctx.may('SET') && saveTree }))],
			['Bytes', showHex],
			['Bits', showBits],
			isSketch && ['HyperLogLog', showSketch],
		].filter(Boolean);
		const box = h('div.body');
		const as = h('select', { name: 'as', onchange: () => show() }, ...ways.map(([name]) => h('option', name)));
		const show = () => {
			box.replaceChildren();
			return ctx.try(() => ways[as.selectedIndex][1](box, string));
		};
		const saveTree = (root) => save(string, JSON.stringify(root, null, value.includes('\n') ? 2 : 0));
		// Many bytes look like a Protocol Buffer by chance.
		as.selectedIndex = isSketch ? ways.length - 1 : Number(packed.steps[0] === 'protobuf');
		el.append(h('form.filter', field('Show as', {}, as)), box);
		await show();
	},
};

// save writes the string, unless somebody else has changed it since it was read.
function save({ ctx, key, value, reload }, text) {
	const seen = [
		[['TYPE', key], 'string'],
		[['GETRANGE', key, 0, textMax], value], // one byte more than any value that can be edited
	];
	const tell = ([type, now]) => (type === 'none' ? null : now);
	return ctx.view.try(async () => {
		const result = await change(ctx.view, { key, seen, tell }, ['SET', key, text, 'KEEPTTL']);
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
	const whole = length <= textMax;
	const editable = whole && ctx.may('SET');
	const shown = toField(value);
	const text = h('textarea', { 'aria-label': 'Value', spellcheck: 'false', readonly: !editable, value: shown });
	const json = whole && parseJSON(value);
	const formatted = json && formatJSON(value);
	ctx.every(refreshEvery, async () => {
		const isUntouched = () => text.isConnected && text.value === shown && document.activeElement !== text;
		if (whole && isUntouched()) {
			const now = await ctx.run('GETRANGE', key, 0, textMax - 1);
			if (String(now) !== String(value) && isUntouched()) {
				reload();
			}
		}
	});
	const note = !whole
		? `The first ${bytes(textMax)} of ${bytes(length)}.`
		: shown === value
			? ''
			: 'Not only text: bytes are written as \\x00.';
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

// pages shows a long string piece by piece: show(begin) fills the box with what begins there.
function pages(box, size, page, unit, show) {
	let begin = 0;
	const content = h('div.page');
	const state = h('span.muted', { role: 'status' });
	const step = (text, by) => h('button', { type: 'button', onclick: () => go(begin + by) }, text);
	const [back, on] = [step('Back', -page), step('Next', page)];
	const at = h('input', { type: 'number', min: 0, max: Math.max(0, size - 1), 'aria-label': `Go to ${unit}` });
	async function go(to) {
		begin = Math.max(0, Math.min(to, size - 1) - (Math.min(to, size - 1) % page));
		back.disabled = begin === 0;
		on.disabled = begin + page >= size;
		state.textContent = `${unit}s ${count(begin)} to ${count(Math.min(size, begin + page) - 1)} of ${count(size)}`;
		content.replaceChildren(...(await show(begin)));
	}
	const jump = h('form', { onsubmit: (event) => (event.preventDefault(), go(Number(at.value))) }, at);
	box.append(content, h('div.actions', state, size > page && [jump, back, on]));
	return go(0);
}

const dataOf = (value) => (value instanceof Bytes ? value.data : new TextEncoder().encode(value));
const hex = (n, width) => n.toString(16).padStart(width, '0');

function showHex(box, { ctx, key, length, reload }) {
	let page = null; // [command, reply]: what is shown
	async function edit() {
		const fields = { offset: ['Offset', '0', { type: 'number', min: 0 }], data: ['Bytes, such as 0a ff', '', {}] };
		const answer = await ask('Change bytes', fields);
		const digits = answer?.data.replace(/\s/g, '');
		if (!digits) {
			return;
		}
		await ctx.view.try(async () => {
			if (!/^([0-9a-f]{2})+$/i.test(digits)) {
				throw new Error('Each byte is written as two of the digits 0 to 9 and a to f.');
			}
			const seen = [[['STRLEN', key], length], page];
			const command = ['SETRANGE', key, answer.offset, Bytes.parse(digits.replace(/../g, '\\x$&'))];
			if (await change(ctx.view, { key, seen }, command)) {
				reload();
			}
		});
	}
	const tool = ctx.may('SETRANGE') && h('button', { type: 'button', onclick: edit }, 'Change bytes');
	box.append(h('div.actions', tool));
	return pages(box, length, hexPage, 'byte', async (begin) => {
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
	const tell = async () => {
		total.textContent = ctx.may('BITCOUNT') ? plural(await ctx.run('BITCOUNT', key), 'bit') + ' set' : '';
	};
	const set = (button, i) =>
		ctx.try(async () => {
			const bit = Number(button.textContent);
			const seen = [[['GETBIT', key, i], bit]];
			const result = await change(ctx.view, { key, seen }, ['SETBIT', key, i, 1 - bit]);
			if (result) {
				button.textContent = await ctx.run('GETBIT', key, i);
				await tell();
			}
		});
	box.append(total);
	await tell();
	await pages(box, length * 8, bitsPage, 'bit', async (begin) => {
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

async function showSketch(box, { ctx, key, reload }) {
	const change = async (title, label, command) => {
		const answer = await ask(title, { value: [label, '', {}] }, 'Add');
		if (answer && (await ctx.try(() => ctx.run(command, key, answer.value)))) {
			reload();
		}
	};
	const tool = (command, text, title, label) =>
		ctx.may(command) && h('button', { type: 'button', onclick: () => change(title, label, command) }, text);
	box.append(
		h('p.figure', h('strong', count(await ctx.run('PFCOUNT', key))), ' different elements, to within 1 %'),
		h(
			'div.actions',
			tool('PFADD', 'Add element', 'Add an element', 'Element'),
			tool('PFMERGE', 'Merge', 'Add all elements of another HyperLogLog', 'Its key'),
		),
	);
}
