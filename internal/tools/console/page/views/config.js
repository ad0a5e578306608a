// The configuration view: each parameter with its value, description and default.

import { pairs, parameters } from '../api.js';
import { button, count, dialog, field, h, saveDialog, select, table } from '../ui.js';
import { mayHaveFile, report } from './nodes.js';
import { askScope, SettingsNodes } from './scopes.js';
import { rowButton } from './values/elements.js';

const period = 5000;

// Parameters whose default is computed at startup.
const computedDefaults = ['dir', 'io-threads'];

// renderCode renders Markdown `code` spans.
const renderCode = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', part) : part));

/** @type {View} */
export default {
	name: 'config',
	title: 'Configuration',
	icon: 'settings',
	needs: ['CONFIG GET'],
	uses: ['CONFIG SET', 'CONFIG REWRITE'],

	mount(el, ctx) {
		const nodes = new SettingsNodes(ctx);
		let shown; // the node whose parameters are in rows
		let known; // parameter descriptions by name
		let patterns = ['*']; // the arguments of CONFIG GET
		let rows = []; // {name, value, about, changed, minor}
		const formatValue = (row, value) => (row.about?.secret && value ? '••••••' : value === '' ? '""' : value);
		const list = table(
			[
				{
					title: 'Parameter',
					cell: (row) => [
						h('code', row.name),
						nodes.isShared(shown, row) && [' ', h('span.type', 'stored by the group')],
						row.about && h('p.muted', renderCode(row.about.meaning)),
					],
					sortBy: (row) => row.name,
				},
				{
					title: 'Value',
					cell: (row) => h(row.changed ? 'code.changed' : 'code', formatValue(row, row.value)),
					sortBy: (row) => row.value,
				},
				{
					title: 'Default',
					cell: (row) => h('code.muted', row.about ? formatValue(row, row.about.default) : '–'),
				},
				...(ctx.may('CONFIG SET') ? [{ title: '', cell: editor }] : []),
			],
			{ label: 'Parameters', empty: 'No matching parameters.' },
		);
		const search = h('input', {
			type: 'search',
			placeholder: 'Filter by name or description',
			'aria-label': 'Find',
			oninput: show,
		});
		const groups = h('select', { 'aria-label': 'Group', onchange: show }, h('option', { value: '' }, 'All groups'));
		const onlyChanged = h('input', { type: 'checkbox', onchange: show });
		const showMinor = h('input', { type: 'checkbox', name: 'minor', onchange: show });
		const minorLabel = h('label', { hidden: true }, showMinor, ' Show unused and hidden');
		const state = h('span.muted.data', { role: 'status' });
		const rewrite = button('Save to file', save, { hidden: true, class: 'data' });
		el.append(
			h('div.tools', search, groups, h('label', onlyChanged, ' Modified only'), minorLabel),
			h('div.tools', nodes.selector, state, ctx.may('CONFIG REWRITE') && rewrite),
			h('section.card.data', list.el),
		);

		function editor(row) {
			const change = rowButton(ctx, 'CONFIG SET', 'Change', row.name, () => edit(row));
			return row.about?.fixed ? h('span.muted', 'requires restart') : h('div.actions', change);
		}

		async function edit(row) {
			const words = row.about?.values.split(', ') ?? [];
			const choices =
				words.length > 1 && words.every((word) => /^[\w-]+$/.test(word)) && words.includes(row.value);
			const attributes = { name: 'value', value: row.value, autocomplete: 'off', spellcheck: 'false' };
			const type = row.about?.secret ? 'password' : 'text';
			const control = choices ? select(attributes, words) : h('input', { type }, attributes);
			const about =
				row.about &&
				h(
					'p.muted',
					renderCode(`${row.about.meaning && row.about.meaning + '. '}Allowed values: ${row.about.values}`),
				);
			const scope = askScope(nodes.scopes(shown, row));
			const format = (value) => formatValue(row, value);
			await saveDialog(row.name, [about, field('Value', {}, control), scope.el], 'Change', async ({ value }) => {
				const { targets, lasts } = scope.chosen();
				const failures = await nodes.setParameter(targets, row.name, row.value, value, format);
				if (failures) {
					const isOwnNode = targets.some(({ host }) => host === '');
					if (row.name === 'requirepass' && ctx.app.session.user === 'default' && isOwnNode) {
						await ctx.app.logInAgain(value);
					}
					await report(targets, failures, `${row.name} was changed. ${lasts}`);
				}
			});
		}

		async function save() {
			const scope = askScope(nodes.nodeScopes(shown, () => ''));
			const question = h('p', 'CONFIG REWRITE will write the current values to the configuration file.');
			if (await dialog('Save the configuration?', [question, scope.el], { action: 'Save' })) {
				const { targets } = scope.chosen();
				await report(targets, await nodes.runOn(targets, ['CONFIG', 'REWRITE']), 'Configuration saved.');
			}
		}

		function show() {
			const text = search.value.toLowerCase();
			const visible = rows.filter(
				(row) =>
					(!row.minor || row.changed || showMinor.checked || text || groups.value) &&
					(!onlyChanged.checked || row.changed) &&
					(!groups.value || row.about?.group === groups.value) &&
					(row.name + ' ' + (row.about?.meaning ?? '')).toLowerCase().includes(text),
			);
			const changed = rows.filter((row) => row.changed).length;
			state.textContent = `${count(visible.length)} of ${count(rows.length)}, ${count(changed)} modified`;
			list.show(visible);
		}

		// describe returns the parameter descriptions, and adapts the view to the server's product.
		async function describe() {
			const all = await parameters();
			// Only Vermilion has this parameter. INFO would need another permission.
			const [, mode] = pairs(await ctx.run('CONFIG', 'GET', 'compatibility'))[0] ?? [];
			if (mode === undefined) {
				const withoutNote = (meaning) => meaning.split(/(?:^|\. )No effect/)[0];
				return all.map((about) => ({ ...about, minor: false, meaning: withoutNote(about.meaning) }));
			}
			// In Vermilion, * matches only the parameters that Redis or Valkey has.
			patterns = ['*', ...all.map((about) => about.names[0])];
			minorLabel.hidden = false;
			if (String(mode) !== 'valkey') return all;
			return all.map((about) => ({ ...about, default: about.valkeyDefault ?? about.default }));
		}

		async function load() {
			known ??= new Map((await describe()).flatMap((about) => about.names.map((name) => [name, about])));
			await nodes.refresh();
			const [node] = nodes.selected;
			const values = new Map(pairs(await ctx.forNode(node.host).run('CONFIG', 'GET', ...patterns)));
			shown = node;
			rewrite.hidden = !mayHaveFile(node);
			rows = [...values]
				.map(([name, value]) => {
					const about = known.get(name);
					value = String(value);
					return {
						name,
						value,
						about,
						minor: about?.minor ?? false,
						changed: about && value !== about.default && !computedDefaults.includes(name),
					};
				})
				// Show a parameter with aliases only under its preferred name.
				.filter(({ name, about }) => !about || name === about.names.find((other) => values.has(other)))
				.sort((a, b) => a.minor - b.minor || (a.name < b.name ? -1 : 1));
			if (groups.length === 1) {
				const names = new Set(rows.flatMap((row) => row.about?.group ?? []));
				groups.append(...[...names].sort().map((name) => h('option', name)));
			}
			show();
		}

		ctx.every(period, load);
	},
};
