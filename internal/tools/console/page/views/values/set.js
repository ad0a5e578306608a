// The editor for sets.

import { h } from '../../ui.js';
import {
	promptValues,
	forPreview,
	writers,
	pagedTable,
	filter,
	rowButton,
	pageSize,
	valueCell,
	confirmDelete,
} from './elements.js';

/** @type {ValueEditor} */
export default {
	type: 'set',
	read: 'SSCAN',
	uses: ['SADD', 'SREM'],
	create: { command: 'SADD', fields: { member: ['First member'] }, args: ({ member }) => [member] },

	async mount(el, ctx, key, reload) {
		const { write } = writers(ctx, key, reload);

		async function add() {
			const answer = await promptValues('New member', { member: ['Member'] }, 'Add');
			if (answer) {
				write('SADD', key, answer.member);
			}
		}

		const list = pagedTable(ctx, {
			noun: 'member',
			columns: [{ title: 'Member', cell: ([member]) => valueCell(member), sortBy: ([member]) => String(member) }],
			buttons: ([member]) =>
				rowButton(ctx, 'SREM', 'Delete', member, async () => {
					if (await confirmDelete('Delete this member?', member)) {
						write('SREM', key, member);
					}
				}),
			tools: ctx.may('SADD') && h('button.primary', { type: 'button', onclick: add }, 'Add member'),
		});
		const scan = (pattern) => async (cursor) => {
			const options = ['MATCH', pattern, 'COUNT', pageSize];
			const [next, found] = await forPreview(ctx).run('SSCAN', key, cursor ?? '0', ...options);
			return [found.map((member) => [member]), next === '0' ? null : next];
		};
		const total = () => ctx.run('SCARD', key);
		el.append(
			filter('Find members', (pattern) => ctx.try(() => list.show(scan(pattern)))),
			list.el,
		);
		await list.show(scan('*'), total);
	},
};
