// Search indexes: what each costs, and the documents that a query finds.

import { dialog, h, inUse } from '../ui.js';
import { createIndex } from './search/create.js';
import { indexTable, readIndex } from './search/indexes.js';
import { Search } from './search/results.js';

const period = 5000; // milliseconds between two looks at the indexes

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
			const there = h('a', { href: '#/0/search' }, 'Go there');
			el.append(h('p.empty', 'Indexes only have keys of database 0. ', there, '.'));
			return;
		}
		const list = indexTable((name) => ctx.go('search', name));
		const create = async () => {
			const name = await createIndex(ctx);
			if (name) {
				ctx.go('search', name);
				ctx.try(load);
			}
		};
		const none = h(
			'p.empty',
			'There is no index yet. An index finds hashes and JSON documents by their words, tags, numbers and vectors.',
		);
		const panel = h('section.card.documents', { hidden: true });
		el.append(
			h(
				'section.card',

				ctx.may('FT._LIST') ? [list.el, none] : byName(ctx),
				ctx.may('FT.CREATE') && h('div.actions', h('button', { type: 'button', onclick: create }, 'New index')),
			),
			panel,
		);

		async function load() {
			const names = await ctx.run('FT._LIST');
			const replies = ctx.may('FT.INFO') ? await ctx.runAll(names.map((name) => ['FT.INFO', name])) : [];
			list.show(names.map((name, i) => readIndex(name, replies[i])));
			list.el.hidden = names.length === 0;
			none.hidden = names.length > 0;
		}

		async function remove(name) {
			const question = h('p', 'The index ', h('code', String(name)), ' will be gone. Its documents stay.');
			if (
				(await dialog('Delete this index?', question, { action: 'Delete', danger: true })) &&
				(await ctx.try(() => ctx.run('FT.DROPINDEX', name)))
			) {
				search.end();
				search = null;
				ctx.go('search');
				ctx.try(load);
			}
		}

		let search = null; // in the index that is shown
		ctx.onpath = ([name, query = '', like]) => {
			list.choose(name);
			panel.hidden = name === undefined;
			if (name !== undefined && search?.name !== name) {
				search?.end();
				search = new Search(ctx, name, panel, remove);
			}
			if (name !== undefined) {
				search.run(query, like);
			}
		};
		ctx.onpath(ctx.path);
		if (ctx.may('FT._LIST')) {
			ctx.every(period, () => inUse() || load());
		}
	},
};

// byName asks for the name of an index: the visitor may not list them.
function byName(ctx) {
	const input = h('input', { type: 'text', name: 'index', 'aria-label': 'Index', autocomplete: 'off' });
	const submit = (event) => (event.preventDefault(), input.value && ctx.go('search', input.value));
	return [
		h('p.muted', `${ctx.app.session.user} may not list the indexes (FT._LIST). Which one do you want to search?`),
		h('form.tools', { onsubmit: submit }, input, h('button', 'Open')),
	];
}
