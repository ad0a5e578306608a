// The editor for JSON documents.

import { confirm, h, plural, redraw } from '../../ui.js';
import { refreshInterval, tool, writers } from './elements.js';
import { jsonTree, newExpansion } from './json-tree.js';
import { promptValues } from './prompt.js';

const polledChars = 256 * 1024; // per refreshInterval, so a larger document is read less often

/** @type {ValueEditor} */
export default {
	type: 'ReJSON-RL',
	title: 'JSON',
	read: 'JSON.GET',
	uses: ['JSON.SET', 'JSON.DEL'],
	create: { command: 'JSON.SET', fields: { value: ['JSON', '{}'] }, args: ({ value }) => ['$', value, 'NX'] },

	mount(el, ctx, key) {
		const { replace } = writers(ctx, key);
		const expanded = newExpansion();
		let text = '';
		const describe = ([now]) => (now === '[]' ? null : now.slice(1, -1));
		const save = ({ path, seen }, value) =>
			replace(['JSON.GET', key, seen.path], `[${seen.token}]`, [['JSON.SET', key, path, value, 'XX']], {
				describe,
				refusal: `No value at ${path}.`,
			});
		const change = (command, title, fields, seen = text) =>
			promptValues(title, fields, async ({ path, ...rest }) => {
				const [types] = await ctx.view.runOptional([['JSON.TYPE', key, path]]);
				const n = [types].flat(Infinity).length;
				const what = `The path ${path} matches ${plural(n, 'value')}. All of them will change.`;
				const isMeant = n < 2 || (await confirm(title, what, 'Apply to all'));
				const commands = [[command, key, path, ...Object.values(rest)]];
				return isMeant ? replace(['JSON.GET', key], seen, commands, { refusal: `No value at ${path}.` }) : '';
			});
		const path = (value) => ['Path', value, { required: true }];
		const tools = h(
			'div.actions',
			tool(ctx, 'JSON.DEL', 'Delete path', () =>
				change('JSON.DEL', 'Delete the value at a path', { path: path('$.') }),
			),
			tool(ctx, 'JSON.SET', 'Set path', () =>
				change('JSON.SET', 'Set the value at a path', { path: path('$'), value: ['JSON', text] }),
			),
		);
		const update = async () => {
			const now = await ctx.run('JSON.GET', key);
			if (now !== null && now !== text) {
				text = now;
				redraw(el, jsonTree(text, ctx.may('JSON.SET') && save, expanded), tools);
			}
		};
		ctx.every(() => refreshInterval * Math.max(1, text.length / polledChars), update);
	},
};
