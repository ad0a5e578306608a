// Bulk actions: count the keys that match a pattern, then export or delete those keys; import an exported file.

import { exportKeys, importFile, displayName, replyOf } from '../../api.js';
import { Context } from '../../context.js';
import { EscapeSwitch } from '../../escapes.js';
import { today } from '../../time.js';
import { button, bytes, confirm, count, dialog, field, form, h, plural } from '../../ui.js';
import { backButton, resetPanel } from './key.js';
import { typeTitle } from '../values/index.js';
import { placement, scan } from './scan.js';
import { measure } from './sizes.js';

const maxExamples = 10;
const maxMeasured = 1000; // keys
const maxKeys = 5_000_000; // the page holds the names of the counted keys

// showBulkActions fills the panel. filter is {pattern, type}. changed is called after keys were deleted or imported,
// and close when the user leaves the panel.
export function showBulkActions(panel, view, filter, { changed, close }) {
	const escapes = new EscapeSwitch();
	const pattern = escapes.add(h('input', { name: 'keys', required: true, spellcheck: 'false' }), filter.pattern);
	const output = h('div.body', { 'aria-live': 'polite' });
	// The buttons belong to the pattern that was counted, so they go when it changes.
	const reset = () => {
		resetPanel(view);
		output.replaceChildren(h('p.muted', 'Count the matching keys first. You can then export or delete them.'));
	};
	const submit = () => {
		const inner = resetPanel(view);
		const result = h('div.body');
		output.replaceChildren(inner.status.el, result);
		inner.load(() => preview(result, inner, { ...filter, pattern: escapes.read(pattern) }, changed));
	};
	reset();
	panel.replaceChildren(
		h('header', backButton(close), h('h2', 'Bulk actions')),
		form(
			'form.filter',
			submit,
			{ oninput: reset },
			field(filter.type ? `Pattern, for keys of type ${typeTitle(filter.type)}` : 'Pattern', {}, pattern),
			h('button.primary', 'Count'),
			escapes.el,
		),
		output,
		view.may('RESTORE') || view.may('SET') ? importForm(view, changed) : '',
	);
}

// runJob runs a long action in a dialog, and shows the text that it returns in output. The action goes on, in the same
// database, if the user leaves the view. It is called with a context, a signal for the Stop button, and a function that
// shows its progress, which is also reported if it fails.
async function runJob(view, title, output, action) {
	const app = Object.create(view.app, { db: { value: view.db } });
	const ctx = new Context(app, []).withConsent();
	const stop = new AbortController();
	const state = h('p', { role: 'status' });
	dialog(title, state, { action: '' }).then(() => stop.abort());
	const box = state.closest('dialog');
	box.className = 'job';
	box.querySelector('button').textContent = 'Stop';
	const warn = (event) => event.preventDefault();
	addEventListener('beforeunload', warn);
	let result;
	try {
		result = await action(ctx, stop.signal, (text) => (state.textContent = text));
	} catch (error) {
		result = `${stop.signal.aborted ? 'Stopped.' : `Failed (${error.message}).`} ${state.textContent}`;
	}
	removeEventListener('beforeunload', warn);
	box.close();
	if (output.checkVisibility()) {
		output.replaceChildren(h('p', result));
	} else {
		dialog(title, h('p', result), { action: '' });
	}
}

// importForm returns the form for importing a file.
function importForm(view, changed) {
	const file = h('input', { type: 'file', name: 'file', required: true });
	const replace = h('input', { type: 'checkbox', name: 'replace' });
	const result = h('div', { role: 'status' }, h('p.muted', 'Choose a file exported by redis-console.'));
	const submit = async () => {
		await runJob(view, `Importing ${file.files[0].name}`, result, async ({ db }, signal, progress) => {
			progress('Each key is either imported whole or left as it was.');
			const done = await importFile(file.files[0], replace.checked, { db, signal });
			const parts = [
				`${plural(done.keys, 'key')} imported.`,
				done.skipped && `${plural(done.skipped, 'existing key')} skipped.`,
				done.expired && `${plural(done.expired, 'expired key')} skipped.`,
				done.failed && `${plural(done.failed, 'key')} failed.`,
			];
			return [parts.filter(Boolean).join(' '), done.errors.map((error) => [h('br'), error])];
		});
		changed();
	};
	const controls = h(
		'div.filter',
		field('File', {}, file),
		h('label', replace, ' Replace existing keys'),
		h('button', 'Import'),
	);
	return form('form.import', submit, h('h3', 'Import'), controls, result);
}

// preview counts the matching keys and offers to export or delete exactly those.
/** @param {Context} ctx */
async function preview(output, ctx, { pattern, type }, changed) {
	const state = h('p');
	const names = new Set(); // a scan may repeat keys
	const batches = [];
	output.replaceChildren(state);
	const before = await placement(ctx);
	for await (const { keys: found, node } of scan(ctx, pattern, { type })) {
		const keys = found.filter((key) => names.size < names.add(displayName(key)).size);
		batches.push(...(keys.length > 0 ? [{ keys, node }] : []));
		state.textContent = `Counting: ${plural(names.size, 'key')} so far.`;
		if (names.size > maxKeys) {
			state.textContent = `More than ${plural(maxKeys, 'key')} match. Use a narrower pattern.`;
			return;
		}
	}
	if ((await placement(ctx)) !== before) {
		state.textContent = 'Keys may have been missed because of a restart, failover or migration. Count again.';
		return;
	}
	const total = plural(names.size, 'key');
	if (names.size === 0) {
		state.textContent = 'No matching keys.';
		return;
	}
	const all = batches.flatMap(({ keys }) => keys);
	const examples = all.slice(0, maxExamples);
	const sample = all.filter((_, i) => i % Math.ceil(all.length / maxMeasured) === 0);
	const sizes = ctx.may('MEMORY USAGE') ? await measure(ctx, sample) : [];
	const known = sizes.filter((found) => found?.size);
	const average = known.reduce((sum, { size }) => sum + size, 0) / known.length;
	const save = () => runJob(ctx, `Exporting ${total}`, output, (...job) => downloadExport(batches, ...job));
	const remove = async () => {
		const what = [`The ${total} counted in db ${ctx.db} for `, h('code', displayName(pattern))];
		if (await confirm(`Delete ${total}?`, [what, ' will be deleted.'], 'Delete')) {
			await runJob(ctx, `Deleting ${total}`, output, (...job) => deleteKeys(batches, total, ...job));
			changed();
		}
	};
	state.replaceChildren(
		h('strong', total),
		names.size === 1 ? ' matches' : ' match',
		known.length > 0 ? `, using about ${bytes(average * names.size)}` : '',
		known.length > 0 && known.length < names.size ? `, estimated from a sample of ${count(known.length)}.` : '.',
	);
	output.append(
		h(
			'ul.examples',
			...examples.map((key) => h('li', h('code', displayName(key)))),
			names.size > examples.length && h('li', '…'),
		),
		h('p.muted', 'Keys that your user may not access are left out, and so are keys created from now on.'),
		h(
			'div.actions',
			button(`Export ${total}`, save),
			ctx.may('UNLINK') && button(`Delete ${total}`, remove, { class: 'danger' }),
		),
	);
}

// downloadExport is the job that exports keys and starts the download.
async function downloadExport(batches, { db }, signal, progress) {
	const parts = [];
	let [done, inexact] = [0, 0];
	for (const { keys, node } of batches) {
		progress(`${plural(done, 'key')} read, and no file written.`);
		const part = await exportKeys(keys, { db, node, signal });
		parts.push(part.lines);
		done += part.keys;
		inexact += part.inexact;
	}
	const address = URL.createObjectURL(new Blob(parts, { type: 'text/plain' }));
	const link = h('a', { href: address, download: `keys-${today()}.redis` }, 'Download');
	link.click();
	const warning = `The current bucket of ${plural(inexact, 'compaction rule')} will differ after an import. `;
	return [`${plural(done, 'key')} exported. `, inexact > 0 && warning, link];
}

// deleteKeys is the job that deletes keys. It stops only between batches, so that its count is exact.
async function deleteKeys(batches, total, ctx, signal, progress) {
	let deleted = 0;
	for (const { keys, node } of batches) {
		signal.throwIfAborted();
		// One command per key, because in a cluster a command must not span slots.
		const commands = keys.map((key) => ['UNLINK', key]);
		const outcomes = await ctx.forNode(node).settle(commands);
		deleted += outcomes.filter(({ reply }) => reply === 1).length;
		progress(`${count(deleted)} of ${total} deleted so far.`);
		outcomes.forEach(replyOf);
	}
	return `${plural(deleted, 'key')} deleted.`;
}
