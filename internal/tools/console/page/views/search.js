// The search view: the list of indexes, and a query panel for the selected index.

import { refreshNow } from '../refresh.js';
import { button, confirm, form, h } from '../ui.js';
import { createIndex } from './search/create.js';
import { indexTable, parseIndex } from './search/indexes.js';
import { Search } from './search/results.js';

const period = 5000; // milliseconds between refreshes of the index list

/** @type {View} */
export default {
	name: 'search',
	title: 'Search',
	icon: 'search',
	needs: ['FT.SEARCH'],
	uses: [
		'FT._LIST',
		'FT.INFO',
		'FT.AGGREGATE',
		'FT.EXPLAIN',
		'FT.PROFILE',
		'FT.CREATE',
		'FT.DROPINDEX',
		'HGET',
		'JSON.GET',
	],

	mount(el, ctx) {
		if (ctx.db !== 0) {
			const link = h('a', { href: '#/0/search' }, 'Switch to database 0');
			el.append(h('p.empty', 'Search indexes cover only database 0. ', link, '.'));
			return;
		}
		const list = indexTable((name) => ctx.go('search', name));
		const create = async () => {
			const name = await createIndex(ctx);
			if (name) {
				ctx.go('search', name);
				refreshNow();
			}
		};
		const none = h(
			'p.empty',
			{ hidden: true },
			'No indexes yet. An index provides full-text, tag, numeric and vector search over hashes or JSON.',
		);
		const panel = h('section.card.documents', { hidden: true });
		el.append(
			h(
				'section.card',

				ctx.may('FT._LIST') ? [list.el, none] : byName(ctx),
				ctx.may('FT.CREATE') && h('div.actions', button('New index', create)),
			),
			panel,
		);

		async function load() {
			const names = await ctx.run('FT._LIST');
			const replies = await ctx.runOptional(ctx.may('FT.INFO') ? names.map((name) => ['FT.INFO', name]) : []);
			list.show(names.map((name, i) => parseIndex(name, replies[i])));
			list.el.hidden = names.length === 0;
			none.hidden = names.length > 0;
		}

		async function remove(name) {
			const question = ['The index ', h('code', String(name)), ' will be deleted. Its documents are kept.'];
			if (await confirm('Delete this index?', question, 'Delete')) {
				await ctx.run('FT.DROPINDEX', name);
				search.ctx.cancel();
				search = null;
				ctx.go('search');
				refreshNow();
			}
		}

		let search = null; // query panel of the selected index
		ctx.onpath = ([name, query = '', ...similar]) => {
			list.choose(name);
			panel.hidden = name === undefined;
			if (name !== undefined && search?.name !== name) {
				search?.ctx.cancel();
				search = new Search(ctx, name, panel, remove);
			}
			if (name !== undefined) {
				search.run(query, ...similar);
			}
		};
		ctx.onpath(ctx.path);
		if (ctx.may('FT._LIST')) {
			ctx.every(period, load);
		}
	},
};

// byName prompts for an index name, which is needed if FT._LIST is denied.
/** @param {Context} ctx */
function byName(ctx) {
	const input = h('input', { type: 'text', name: 'index', 'aria-label': 'Index', autocomplete: 'off' });
	const submit = () => input.value && ctx.go('search', input.value);
	return [
		h('p.muted', `${ctx.app.session.user} may not list the indexes (FT._LIST). Enter the name of an index.`),
		form('form.tools', submit, input, h('button', 'Open')),
	];
}
