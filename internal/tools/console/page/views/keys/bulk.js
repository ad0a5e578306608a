// Bulk actions: count the keys that match a pattern, then export them or delete them in batches; import an exported
// file.

import { exportKeys, importFile, displayName } from '../../api.js';
import { today } from '../../time.js';
import { bytes, count, field, h, icon, notice, plural } from '../../ui.js';
import { resetPanel } from './key.js';
import { typeTitle } from '../values/index.js';
import { scan } from './scan.js';

const maxExamples = 10;

// showBulkActions fills the panel. filter is {pattern, type}. changed is called after keys were deleted or imported,
// and close when the user leaves the panel.
export function showBulkActions(panel, view, filter, { changed, close }) {
	resetPanel(view);
	const pattern = h('input', { name: 'keys', value: filter.pattern, required: true, spellcheck: 'false' });
	const output = h('div.body', { 'aria-live': 'polite' });
	const submit = (event) => {
		event.preventDefault();
		const inner = resetPanel(view);
		inner.try(() => preview(output, inner, { ...filter, pattern: pattern.value }, changed));
	};
	panel.replaceChildren(
		h(
			'header',
			h('button.plain.back', { type: 'button', 'aria-label': 'Back to keys', onclick: close }, icon('back')),
			h('h2', 'Bulk actions'),
		),
		h(
			'form.filter',
			{ onsubmit: submit },
			field(filter.type ? `Pattern, for keys of type ${typeTitle(filter.type)}` : 'Pattern', {}, pattern),
			h('button.primary', 'Count'),
		),
		output,
		view.may('SET') ? importForm(view, changed) : '',
	);
	output.append(h('p.muted', 'Count the matching keys first. You can then export or delete them.'));
}

// importForm returns the form for importing a file.
function importForm(view, changed) {
	const file = h('input', { type: 'file', name: 'file', required: true });
	const replace = h('input', { type: 'checkbox', name: 'replace' });
	const result = h('p.muted', { role: 'status' }, 'Choose a file exported by redis-console.');
	const submit = (event) => {
		event.preventDefault();
		view.try(async () => {
			result.textContent = 'Importing …';
			const { keys, skipped, errors } = await importFile(file.files[0], replace.checked, view);
			const kept = skipped ? ` ${plural(skipped, 'existing key')} skipped.` : '';
			result.textContent = `${plural(keys, 'key')} imported.${kept} ${errors.join('; ')}`;
			changed();
		});
	};
	return h(
		'form.import',
		{ onsubmit: submit },
		h('h3', 'Import'),
		h('div.filter', field('File', {}, file), h('label', replace, ' Replace existing keys'), h('button', 'Import')),
		result,
	);
}

// preview counts the matching keys and offers to export or delete them.
/** @param {Context} ctx */
async function preview(output, ctx, { pattern, type }, changed) {
	const state = h('p');
	const examples = [];
	let found = 0;
	output.replaceChildren(state);
	for await (const { keys } of scan(ctx, pattern, { type })) {
		found += keys.length;
		examples.push(...keys.slice(0, maxExamples - examples.length));
		state.textContent = `Counting: ${plural(found, 'key')} so far.`;
	}
	if (found === 0) {
		state.textContent = 'No matching keys.';
		return;
	}
	const sizes = ctx.may('MEMORY USAGE') ? await ctx.runAll(examples.map((key) => ['MEMORY', 'USAGE', key])) : [];
	const known = sizes.filter((size) => typeof size === 'number');
	const average = known.reduce((sum, size) => sum + size, 0) / known.length;
	const remove = ctx.may('UNLINK') && h('button.danger', { type: 'button' }, `Delete ${plural(found, 'key')}`);
	const save = h('button', { type: 'button' }, `Export ${plural(found, 'key')}`);
	state.replaceChildren(
		h('strong', plural(found, 'key')),
		found === 1 ? ' matches' : ' match',
		known.length > 0 ? `, using about ${bytes(average * found)}` : '',
		'.',
	);
	output.append(
		h(
			'ul.examples',
			...examples.map((key) => h('li', h('code', displayName(key)))),
			found > examples.length && h('li', '…'),
		),
		h('p.muted', 'Keys that your user may not access are left out.'),
		remove
			? h('p.muted', 'Keys are deleted in batches. Matching keys written in the meantime may be deleted too.')
			: '',
		h('div.actions', save, remove),
	);
	save.addEventListener('click', () => ctx.try(() => downloadExport(output, ctx, { pattern, type, found })));
	remove &&
		remove.addEventListener('click', () =>
			ctx.try(() => deleteKeys(output, ctx.withConsent(), { pattern, type, found }, changed)),
		);
}

// downloadExport exports the matching keys and starts the download.
/** @param {Context} ctx */
async function downloadExport(output, ctx, { pattern, type, found }) {
	const parts = [];
	const bar = h('progress', { max: found, 'aria-label': 'Exported' });
	output.replaceChildren(h('p', `Exporting ${plural(found, 'key')}.`), bar);
	let done = 0;
	for await (const { keys, node } of scan(ctx, pattern, { type })) {
		parts.push(await exportKeys(keys, { db: ctx.db, node, signal: ctx.signal }));
		done += keys.length;
		bar.value = done;
	}
	const address = URL.createObjectURL(new Blob(parts, { type: 'text/plain' }));
	const link = h('a', { href: address, download: `keys-${today()}.redis` }, 'Download');
	output.replaceChildren(h('p', `${plural(done, 'key')} exported as Redis commands.`), h('div.actions', link));
	link.click();
}

/** @param {Context} ctx */
async function deleteKeys(output, ctx, { pattern, type, found }, changed) {
	const bar = h('progress', { max: found, 'aria-label': 'Deleted' });
	const state = h('p');
	const stop = new AbortController();
	output.replaceChildren(state, bar, h('button', { type: 'button', onclick: () => stop.abort() }, 'Stop'));
	let deleted = 0;
	for await (const { keys, node } of scan(ctx, pattern, { type })) {
		if (stop.signal.aborted) {
			break;
		}
		// One command per key, because in a cluster a command must not span slots.
		const replies = await ctx.runAll(
			keys.map((key) => ['UNLINK', key]),
			{ node },
		);
		const failed = replies.find((reply) => reply instanceof Error);
		if (failed) {
			throw failed;
		}
		deleted += replies.reduce((sum, n) => sum + n, 0);
		bar.value = deleted;
		state.textContent = `${count(deleted)} of ${plural(found, 'key')} deleted so far.`;
	}
	output.replaceChildren(h('p', `${plural(deleted, 'key')} deleted.`));
	notice(`${plural(deleted, 'key')} deleted.`);
	changed();
}
