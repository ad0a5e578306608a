// The server's configuration, with what each parameter means and its default.

import { pairs, parameters } from '../api.js';
import { change } from '../change.js';
import { isVermilion, parseInfo } from '../info.js';
import { count, dialog, field, h, notice, table } from '../ui.js';

// Defaults that are found out when a server starts.
const found = ['dir', 'io-threads'];

// marked turns `name` of the documentation into code.
const marked = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', part) : part));

export default {
	name: 'config',
	title: 'Configuration',
	icon: 'settings',
	needs: ['CONFIG GET'],
	uses: ['CONFIG SET', 'CONFIG REWRITE'],

	mount(el, ctx) {
		let known; // by name
		let rows = []; // {name, value, about, changed}
		const shown = (row, value) => (row.about?.secret && value ? '••••••' : value === '' ? '""' : value);
		const list = table(
			[
				{
					title: 'Parameter',
					cell: (row) => [h('code', row.name), row.about && h('p.muted', marked(row.about.meaning))],
					order: (row) => row.name,
				},
				{
					title: 'Value',
					cell: (row) => h(row.changed ? 'code.changed' : 'code', shown(row, row.value)),
					order: (row) => row.value,
				},
				{
					title: 'Usual default',
					cell: (row) => h('code.muted', row.about ? shown(row, row.about.default) : '–'),
				},
				...(ctx.may('CONFIG SET') ? [{ title: '', cell: editor }] : []),
			],
			{ label: 'Parameters', empty: 'No parameter is like that.' },
		);
		const search = h('input', {
			type: 'search',
			placeholder: 'Find: a name or what it is about',
			'aria-label': 'Find',
			oninput: show,
		});
		const groups = h('select', { 'aria-label': 'Group', onchange: show });
		const only = h('input', { type: 'checkbox', onchange: show });
		const state = h('span.muted', { role: 'status' });
		const rewrite = h('button', { type: 'button', onclick: save }, 'Write to file');
		el.append(
			h(
				'div.tools',
				search,
				groups,
				h('label', only, ' Not at the default'),
				state,
				ctx.may('CONFIG REWRITE') && rewrite,
			),
			h('section.card', list.el),
		);

		function editor(row) {
			if (row.about?.fixed) {
				return h('span.muted', 'fixed at start');
			}
			const attributes = { type: 'button', 'aria-label': 'Change ' + row.name, onclick: () => edit(row) };
			return h('div.actions', h('button.plain', attributes, 'Change'));
		}

		async function edit(row) {
			const words = row.about?.values.split(', ') ?? [];
			const choices =
				words.length > 1 && words.every((word) => /^[\w-]+$/.test(word)) && words.includes(row.value);
			const control = choices
				? h(
						'select',
						{ name: 'value' },
						words.map((word) => h('option', { selected: word === row.value }, word)),
					)
				: h('input', {
						name: 'value',
						type: row.about?.secret ? 'password' : 'text',
						autocomplete: 'off',
						spellcheck: 'false',
						value: row.value,
					});
			const about =
				row.about &&
				h('p.muted', marked(`${row.about.meaning && row.about.meaning + '. '}Takes: ${row.about.values}`));
			const answer = await dialog(row.name, [about, field('Value', {}, control)], { action: 'Change' });
			if (!answer) {
				return;
			}
			await ctx.try(async () => {
				const seen = [
					[
						['CONFIG', 'GET', row.name],
						[row.name, row.value],
					],
				];
				const tell = ([now]) => shown(row, pairs(now)[0][1]);
				const command = ['CONFIG', 'SET', row.name, answer.value];
				const result = await change(ctx, { key: null, seen, tell }, command);
				if (result === 'done') {
					notice(`${row.name} is changed, until the server restarts.`);
				}
				if (result) {
					await load();
				}
			});
		}

		async function save() {
			const question = h(
				'p',
				'The present values take the place of those in the file that the server was started with.',
			);
			if (
				(await dialog('Write the configuration to its file?', question, { action: 'Write' })) &&
				(await ctx.try(() => ctx.run('CONFIG', 'REWRITE')))
			) {
				notice('The file has the present values.');
			}
		}

		function show() {
			const text = search.value.toLowerCase();
			const visible = rows.filter(
				(row) =>
					(!only.checked || row.changed) &&
					(!groups.value || row.about?.group === groups.value) &&
					(row.name + ' ' + (row.about?.meaning ?? '')).toLowerCase().includes(text),
			);
			const changed = rows.filter((row) => row.changed).length;
			state.textContent = `${count(visible.length)} of ${count(rows.length)}, ${count(changed)} not at the default`;
			list.show(visible);
		}

		// describe returns what is known about the parameters. That some have no effect is true for ours alone.
		async function describe() {
			const all = await parameters();
			const isOurs = ctx.may('INFO') && isVermilion(parseInfo(await ctx.run('INFO', 'server')));
			return isOurs
				? all
				: all.map((about) => ({ ...about, meaning: about.meaning.split(/(?:^|\. )No effect/)[0] }));
		}

		async function load() {
			if (!known) {
				const all = await describe();
				known = new Map(all.flatMap((about) => about.names.map((name) => [name, about])));
				const names = [...new Set(all.map((about) => about.group))];
				groups.replaceChildren(
					h('option', { value: '' }, 'All groups'),
					...names.map((name) => h('option', name)),
				);
			}
			const values = new Map(pairs(await ctx.run('CONFIG', 'GET', '*')));
			rows = [...values]
				.map(([name, value]) => {
					const about = known.get(name);
					value = String(value);
					return { name, value, about, changed: about && value !== about.default && !found.includes(name) };
				})
				// Of two names for one thing the present one is enough.
				.filter(({ name, about }) => !about || name === about.names.find((other) => values.has(other)))
				.sort((a, b) => (a.name < b.name ? -1 : 1));
			show();
		}

		ctx.try(load);
	},
};
