// The panel of one key: name, TTL, size and actions, followed by the editor for its type.

import { exportKeys, displayName } from '../../api.js';
import { checkedWrite, checkEffect } from '../../checked-write.js';
import { formatSecond } from '../../time.js';
import { button, dialog, duration, h, icon, notice, plural } from '../../ui.js';
import { tool } from '../values/elements.js';
import { typeTitle, values } from '../values/index.js';
import { promptTTL, promptValues } from '../values/prompt.js';
import { measure, sizeText } from './sizes.js';

// summaryCommands maps a type to a cheap command that summarizes a value. The summary is shown before a deletion and
// detects concurrent changes.
export const summaryCommands = {
	string: (key) => ['GETRANGE', key, 0, 9999],
	list: (key) => ['LLEN', key],
	hash: (key) => ['HLEN', key],
	set: (key) => ['SCARD', key],
	zset: (key) => ['ZCARD', key],
	stream: (key) => ['XLEN', key],
};

const maxShownChars = 300; // characters of a value shown before deletion
const refreshInterval = 2000; // in milliseconds

let content; // the context of the panel's current content
let renamed = { name: '', draft: {} }; // passes unsaved text on to the key's new name

// resetPanel cancels the panel's current content and returns a context for the new content.
/** @param {Context} view */
export function resetPanel(view) {
	content?.cancel();
	content = view.child();
	return content.withStatus();
}

// backButton leads from the panel to the names, which the panel hides on a phone.
export const backButton = (back) => button(icon('back'), back, { class: 'plain back', 'aria-label': 'Back to keys' });

// showKey shows a key in the panel, or a placeholder if key is undefined. changed is called after a rename or deletion.
export function showKey(panel, view, key, changed) {
	const ctx = resetPanel(view);
	if (key === undefined) {
		panel.replaceChildren(h('p.empty', 'Select a key to see its value.'));
		return;
	}
	const name = displayName(key);
	/** @type {Draft} */
	const draft = renamed.name === name ? renamed.draft : {};
	renamed = { name: '', draft: {} };
	const [tools, about, body] = [h('div.actions'), h('p.about'), h('div.body')];
	const back = backButton(() => view.go('keys'));
	panel.replaceChildren(h('header', back, h('h2', name), tools), ctx.status.el, about, body);
	const shown = { key, name, draft, changed, type: '', ttl: -1, expires: -1 };
	let editor = ctx.child();

	async function showEditor(type) {
		editor.cancel();
		shown.type = '';
		editor = await ctx.child().forKey(key, type);
		const buttons = [
			button('Refresh', () => showKey(panel, view, key, changed)),
			button('As commands', () => copy(view, key)),
			tool(editor, 'PEXPIRE', 'Time to live', () => expire(view, { ...shown, type })),
			tool(editor, 'RENAMENX', 'Rename', () => rename(view, shown)),
			tool(editor, 'DEL', 'Delete', () => remove(view, { ...shown, type })),
		];
		const value = values.find((v) => v.type === type);
		const reason = type === 'none' ? 'This key does not exist.' : `Values of type ${type} cannot be displayed.`;
		tools.replaceChildren(...(type === 'none' ? [] : buttons.filter(Boolean)));
		body.replaceChildren(value ? '' : h('p.empty', reason));
		await value?.mount(body, editor, key, draft);
		shown.type = type;
	}

	ctx.every(refreshInterval, async () => {
		const commands = [['PTTL'], ['OBJECT', 'ENCODING'], ['PEXPIRETIME']].map((words) => [...words, key]);
		const [type, [ttl, encoding, expires], [size]] = await Promise.all([
			ctx.run('TYPE', key),
			ctx.runOptional(commands),
			measure(ctx, [key]),
		]);
		if (type !== shown.type && shown.type && draft.text !== undefined) {
			about.replaceChildren('The key was deleted or has a new type. Your text is not saved.');
			return;
		}
		Object.assign(shown, { ttl, expires });
		const lifetime = ttl === -1 ? 'no expiration' : ttl >= 0 && 'expires in ' + duration(ttl / 1000);
		const facts = [lifetime, sizeText(size), encoding].filter(Boolean).map((text) => h('span', text));
		about.replaceChildren(...(type === 'none' ? [] : [h('span.type', typeTitle(type)), ...facts]));
		if (type !== shown.type) {
			await showEditor(type);
		}
	});
}

function rename(view, { key, name, draft, changed }) {
	const save = async ({ to }) => {
		if (displayName(to) !== name) {
			checkEffect([await view.run('RENAMENX', key, to)], `The key ${displayName(to)} already exists.`);
			renamed = { name: displayName(to), draft };
			changed();
			view.go('keys', to);
		}
	};
	return promptValues('Rename key', { to: ['New name', key, { required: true }] }, save, 'Rename');
}

function expire(view, { key, type, ttl, expires }) {
	const seen = expires === undefined ? [] : [[['PEXPIRETIME', key], expires]];
	const describe = ([at]) => (at > 0 ? 'expires at ' + formatSecond(at) : 'no expiration');
	return promptTTL('Time to live', ttl, (seconds) => {
		const command = seconds ? ['PEXPIRE', key, seconds * 1000] : ['PERSIST', key];
		return checkedWrite(view, { key, type, seen, describe }, command);
	});
}

async function copy(view, key) {
	const text = await (await exportKeys([key], view)).lines.text();
	const field = h('textarea', { rows: 8, readonly: true, 'aria-label': 'Commands', value: text });
	if (await dialog('Commands to recreate this key', field, { action: 'Copy' })) {
		await navigator.clipboard.writeText(text);
		notice('Copied.');
	}
}

async function remove(view, { key, name, type, changed }) {
	const command = summaryCommands[type]?.(key);
	const [summary] = await view.runOptional(command ? [command] : []);
	const seen = summary === undefined ? [] : [[command, summary]];
	const describe = ([now = typeTitle(type)]) =>
		typeof now === 'number' ? plural(now, 'element') : String(now).slice(0, maxShownChars);
	const question = [
		h('p', h('code', name), ' and its value will be deleted:'),
		h('pre', { tabindex: 0 }, describe([summary])),
	];
	const isMeant = await dialog('Delete this key?', question, { action: 'Delete', danger: true });
	if (isMeant && (await checkedWrite(view, { key, type, seen, describe }, ['DEL', key])) === 'done') {
		notice(name + ' was deleted.');
		changed();
		view.go('keys');
	}
}
