// JSON values of the servers that have such a type: a tree.

import { h } from '../../ui.js';
import { ask, changes } from './elements.js';
import { exact, jsonTree } from './tree.js';

export default {
	type: 'ReJSON-RL',
	title: 'JSON',
	read: 'JSON.GET',
	uses: ['JSON.SET', 'JSON.DEL'],
	create: { command: 'JSON.SET', fields: { value: ['JSON', '{}'] }, args: ({ value }) => ['$', value, 'NX'] },

	async mount(el, ctx, key, reload) {
		const { replace } = changes(ctx, key, reload);
		const text = await ctx.run('JSON.GET', key);
		const change = async (command, title, fields) => {
			const answer = await ask(title, fields);
			const check = (reply) => {
				if (reply === null || reply === 0) {
					throw new Error(`Nothing is at ${answer.path}.`);
				}
			};
			if (answer) {
				replace(['JSON.GET', key], text, [command, key, ...Object.values(answer)], check);
			}
		};
		const save = (root) => replace(['JSON.GET', key], text, ['JSON.SET', key, '$', JSON.stringify(root)]);
		const path = ['Path', '$', { required: true }];
		const button = (command, label, title, fields) =>
			ctx.may(command) && h('button', { type: 'button', onclick: () => change(command, title, fields) }, label);
		el.append(
			jsonTree(exact(text), { set: ctx.may('JSON.SET') && save }),
			h(
				'div.actions',
				button('JSON.DEL', 'Delete a part', 'Delete what is at a path', {
					path: ['Path', '$.', { required: true }],
				}),
				button('JSON.SET', 'Set a part', 'Set what is at a path', { path, value: ['JSON', text] }),
			),
		);
	},
};
