// Sets: a table of members.

import { h } from '../../ui.js';
import { ask, brief, changes, elements, filter, offer, portion, shown, sure } from './elements.js';

export default {
	type: 'set',
	read: 'SSCAN',
	uses: ['SADD', 'SREM'],
	create: { command: 'SADD', fields: { member: ['First member'] }, args: ({ member }) => [member] },

	async mount(el, ctx, key, reload) {
		const { change } = changes(ctx, key, reload);

		async function add() {
			const answer = await ask('New member', { member: ['Member'] }, 'Add');
			if (answer) {
				change('SADD', key, answer.member);
			}
		}

		const list = elements(ctx, {
			noun: 'member',
			columns: [{ title: 'Member', cell: ([member]) => shown(member), order: ([member]) => String(member) }],
			buttons: ([member]) =>
				offer(ctx, 'SREM', 'Delete', member, async () => {
					if (await sure('Delete this member?', member)) {
						change('SREM', key, member);
					}
				}),
			tools: ctx.may('SADD') && h('button.primary', { type: 'button', onclick: add }, 'Add member'),
		});
		const scan = (pattern) => async (cursor) => {
			const options = ['MATCH', pattern, 'COUNT', portion];
			const [next, found] = await brief(ctx).run('SSCAN', key, cursor ?? '0', ...options);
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
