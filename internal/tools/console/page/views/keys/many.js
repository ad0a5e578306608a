// Many keys at once: they are counted first, and then exported to a file, or deleted in small steps. An export can be
// read back, here or at another server.

import { exported, load, nameOf } from '../../api.js';
import { bytes, count, field, h, icon, notice, plural } from '../../ui.js';
import { take } from './key.js';
import { scan } from './scan.js';

const examplesMax = 10;

// showMany fills the panel. what is {pattern, type}; changed is called when keys are gone, close to leave the panel.
export function showMany(panel, view, what, { changed, close }) {
	take(view);
	const pattern = h('input', { name: 'keys', value: what.pattern, required: true, spellcheck: 'false' });
	const plan = h('div.body', { 'aria-live': 'polite' });
	const submit = (event) => {
		event.preventDefault();
		const inner = take(view);
		inner.try(() => prepare(plan, inner, { ...what, pattern: pattern.value }, changed));
	};
	panel.replaceChildren(
		h(
			'header',
			h('button.plain.back', { type: 'button', 'aria-label': 'Back to the keys', onclick: close }, icon('back')),
			h('h2', 'Many keys'),
		),
		h(
			'form.filter',
			{ onsubmit: submit },
			field(what.type ? `Pattern, for keys of type ${what.type}` : 'Pattern', {}, pattern),
			h('button.primary', 'Count'),
		),
		plan,
		view.may('SET') ? importer(view, changed) : '',
	);
	plan.append(h('p.muted', 'Count them first: nothing happens before.'));
}

// importer is the part for reading a file.
function importer(view, changed) {
	const file = h('input', { type: 'file', name: 'file', required: true });
	const replace = h('input', { type: 'checkbox', name: 'replace' });
	const told = h('p.muted', { role: 'status' }, 'Takes a file that was exported here.');
	const submit = (event) => {
		event.preventDefault();
		view.try(async () => {
			told.textContent = 'Reading …';
			const { keys, skipped, errors } = await load(file.files[0], replace.checked, view);
			const kept = skipped ? ` Of those that existed ${count(skipped)} stayed as they were.` : '';
			told.textContent = `${plural(keys, 'key')} imported.${kept} ${errors.join('; ')}`;
			changed();
		});
	};
	return h(
		'form.import',
		{ onsubmit: submit },
		h('h3', 'Import'),
		h(
			'div.filter',
			field('File', {}, file),
			h('label', replace, ' Replace keys that exist'),
			h('button', 'Import'),
		),
		told,
	);
}

// prepare counts what matches and offers to delete it.
async function prepare(plan, ctx, { pattern, type }, changed) {
	const state = h('p');
	const examples = [];
	let found = 0;
	plan.replaceChildren(state);
	for await (const { keys } of scan(ctx, pattern, { type })) {
		found += keys.length;
		examples.push(...keys.slice(0, examplesMax - examples.length));
		state.textContent = `Counting: ${plural(found, 'key')} so far.`;
	}
	if (found === 0) {
		state.textContent = 'No key matches.';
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
		known.length > 0 ? `, with about ${bytes(average * found)}` : '',
		'.',
	);
	plan.append(
		h(
			'ul.examples',
			...examples.map((key) => h('li', h('code', nameOf(key)))),
			found > examples.length && h('li', '…'),
		),
		remove
			? h('p.muted', 'They are deleted in small steps. Keys that match and are written meanwhile go, too.')
			: '',
		h('div.actions', save, remove),
	);
	save.addEventListener('click', () => ctx.try(() => writeFile(plan, ctx, { pattern, type, found })));
	remove &&
		remove.addEventListener('click', () =>
			ctx.try(() => run(plan, ctx.asking(), { pattern, type, found }, changed)),
		);
}

// writeFile gathers the commands that make the keys, and gives them to the browser as a file.
async function writeFile(plan, ctx, { pattern, type, found }) {
	const parts = [];
	const bar = h('progress', { max: found, 'aria-label': 'Exported' });
	plan.replaceChildren(h('p', `Exporting ${plural(found, 'key')}.`), bar);
	let done = 0;
	for await (const { keys, node } of scan(ctx, pattern, { type })) {
		parts.push(await exported(keys, { db: ctx.db, node, signal: ctx.signal }));
		done += keys.length;
		bar.value = done;
	}
	const address = URL.createObjectURL(new Blob(parts, { type: 'text/plain' }));
	const link = h(
		'a',
		{ href: address, download: `keys-${new Date().toISOString().slice(0, 10)}.redis` },
		'Save the file',
	);
	plan.replaceChildren(
		h('p', `${plural(done, 'key')} exported, as the commands that make them.`),
		h('div.actions', link),
	);
	link.click();
}

async function run(plan, ctx, { pattern, type, found }, changed) {
	const bar = h('progress', { max: found, 'aria-label': 'Deleted' });
	const state = h('p');
	const stop = new AbortController();
	plan.replaceChildren(state, bar, h('button', { type: 'button', onclick: () => stop.abort() }, 'Stop'));
	let gone = 0;
	for await (const { keys, node } of scan(ctx, pattern, { type })) {
		if (stop.signal.aborted) {
			break;
		}
		// one command for each: those of a cluster must not name keys of several slots
		const replies = await ctx.runAll(
			keys.map((key) => ['UNLINK', key]),
			{ node },
		);
		const failed = replies.find((reply) => reply instanceof Error);
		if (failed) {
			throw failed;
		}
		gone += replies.reduce((sum, n) => sum + n, 0);
		bar.value = gone;
		state.textContent = `${count(gone)} of ${plural(found, 'key')} are deleted.`;
	}
	plan.replaceChildren(h('p', `${plural(gone, 'key')} deleted.`));
	notice(`${plural(gone, 'key')} deleted.`);
	changed();
}
