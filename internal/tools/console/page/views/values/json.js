// The editor for JSON documents.

import { h } from '../../ui.js';
import { promptValues, writers } from './elements.js';
import { parseExact, jsonTree } from './json-tree.js';

/** @type {ValueEditor} */
export default {
	type: 'ReJSON-RL',
	title: 'JSON',
	read: 'JSON.GET',
	uses: ['JSON.SET', 'JSON.DEL'],
	create: { command: 'JSON.SET', fields: { value: ['JSON', '{}'] }, args: ({ value }) => ['$', value, 'NX'] },

	async mount(el, ctx, key, reload) {
		const { replace } = writers(ctx, key, reload);
		const text = await ctx.run('JSON.GET', key);
		const change = async (command, title, fields) => {
			const answer = await promptValues(title, fields);
			const check = (reply) => {
				if (reply === null || reply === 0) {
					throw new Error(`No value at ${answer.path}.`);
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
			jsonTree(parseExact(text), { set: ctx.may('JSON.SET') && save }),
			h(
				'div.actions',
				button('JSON.DEL', 'Delete path', 'Delete the value at a path', {
					path: ['Path', '$.', { required: true }],
				}),
				button('JSON.SET', 'Set path', 'Set the value at a path', { path, value: ['JSON', text] }),
			),
		);
	},
};
