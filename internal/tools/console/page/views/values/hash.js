// Hashes: a table of fields, of which each can be changed, with their times to live where the server has these.

import { Cut, ReplyError, nameOf, pairs } from '../../api.js';
import { duration, h } from '../../ui.js';
import { ask, brief, changes, elements, filter, offer, portion, shown, sure, whole } from './elements.js';

export default {
	type: 'hash',
	read: 'HSCAN',
	uses: ['HSET', 'HSETEX', 'HDEL', 'HPTTL', 'HEXPIRE', 'HPERSIST'],
	create: {
		command: 'HSET',
		fields: { field: ['Field', '', {}], value: ['Value'] },
		args: ({ field, value }) => [field, value],
	},

	async mount(el, ctx, key, reload) {
		const { replace } = changes(ctx, key, reload);
		const look = (name) => ['HGET', key, name];

		async function edit([name, begin]) {
			const value = await whole(ctx, begin, look(name));
			const answer = value !== undefined && (await ask(`Field ${nameOf(name)}`, { value: ['Value', value] }));
			if (answer && ctx.may('HSETEX')) {
				replace(look(name), value, ['HSETEX', key, 'KEEPTTL', 'FIELDS', 1, name, answer.value]);
			} else if (answer) {
				replace(look(name), value, ['HSET', key, name, answer.value]);
			}
		}

		async function expire([name, , ttl, at]) {
			const now = ttl > 0 ? Math.round(ttl / 1000) : '';
			const seconds = ['Seconds; empty: as long as the hash', now, { type: 'number', min: 1 }];
			const answer = await ask(`Time to live of ${name}`, { seconds }, 'Set');
			if (answer) {
				const command = answer.seconds ? ['HEXPIRE', key, answer.seconds] : ['HPERSIST', key];
				replace(['HPEXPIRETIME', key, 'FIELDS', 1, name], at, [...command, 'FIELDS', 1, name]);
			}
		}

		async function add() {
			const answer = await ask('New field', { field: ['Field', '', {}], value: ['Value'] });
			if (answer) {
				replace(look(answer.field), null, ['HSET', key, answer.field, answer.value]);
			}
		}

		const list = elements(ctx, {
			noun: 'field',
			columns: [
				{ title: 'Field', cell: ([name]) => shown(nameOf(name)), order: ([name]) => String(name) },
				{ title: 'Value', cell: ([, value]) => shown(value), order: ([, value]) => String(value) },
				ctx.may('HPTTL') && {
					title: 'Time to live',
					cell: ([, , ttl]) => (ttl > 0 ? duration(ttl / 1000) : h('span.muted', '–')),
					order: ([, , ttl]) => (ttl > 0 ? ttl : Infinity),
				},
			].filter(Boolean),
			buttons: (row) => [
				offer(ctx, 'HSET', 'Edit', row[0], () => edit(row)),
				offer(ctx, 'HEXPIRE', 'Expire', row[0], () => expire(row)),
				offer(ctx, 'HDEL', 'Delete', row[0], async () => {
					if (await sure('Delete this field?', row[0])) {
						const [name, value] = row;
						const seen =
							value instanceof Cut ? [['HSTRLEN', key, name], value.length] : [look(name), value];
						replace(...seen, ['HDEL', key, name]);
					}
				}),
			],
			tools: ctx.may('HSET') && h('button.primary', { type: 'button', onclick: add }, 'Add field'),
		});

		const scan = (pattern) => async (cursor) => {
			const options = ['MATCH', pattern, 'COUNT', portion];
			const [next, found] = await brief(ctx).run('HSCAN', key, cursor ?? '0', ...options);
			const rows = pairs(found);
			if (ctx.may('HPTTL') && rows.length > 0) {
				const fields = ['FIELDS', rows.length, ...rows.map(([name]) => name)];
				const times = await ctx.runAll(['HPTTL', 'HPEXPIRETIME'].map((command) => [command, key, ...fields]));
				rows.forEach((row, i) => row.push(...times.map((time) => (time instanceof ReplyError ? -1 : time[i]))));
			}
			return [rows, next === '0' ? null : next];
		};
		const total = () => ctx.run('HLEN', key);
		el.append(
			filter('Find fields', (pattern) => ctx.try(() => list.show(scan(pattern)))),
			list.el,
		);
		await list.show(scan('*'), total);
	},
};
