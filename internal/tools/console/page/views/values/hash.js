// The editor for hashes, including field TTLs if the server supports them.

import { Truncated, ReplyError, displayName, pairs } from '../../api.js';
import { duration, h } from '../../ui.js';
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
	fullValue,
} from './elements.js';

/** @type {ValueEditor} */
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
		const { replace } = writers(ctx, key, reload);
		const readCommand = (name) => ['HGET', key, name];

		async function edit([name, preview]) {
			const value = await fullValue(ctx, preview, readCommand(name));
			const answer =
				value !== undefined && (await promptValues(`Field ${displayName(name)}`, { value: ['Value', value] }));
			if (answer && ctx.may('HSETEX')) {
				replace(readCommand(name), value, ['HSETEX', key, 'KEEPTTL', 'FIELDS', 1, name, answer.value]);
			} else if (answer) {
				replace(readCommand(name), value, ['HSET', key, name, answer.value]);
			}
		}

		async function expire([name, , ttl, at]) {
			const now = ttl > 0 ? Math.round(ttl / 1000) : '';
			const seconds = ['Seconds (empty for no expiration)', now, { type: 'number', min: 1 }];
			const answer = await promptValues(`Time to live of ${name}`, { seconds }, 'Set');
			if (answer) {
				const command = answer.seconds ? ['HEXPIRE', key, answer.seconds] : ['HPERSIST', key];
				replace(['HPEXPIRETIME', key, 'FIELDS', 1, name], at, [...command, 'FIELDS', 1, name]);
			}
		}

		async function add() {
			const answer = await promptValues('New field', { field: ['Field', '', {}], value: ['Value'] });
			if (answer) {
				replace(readCommand(answer.field), null, ['HSET', key, answer.field, answer.value]);
			}
		}

		const list = pagedTable(ctx, {
			noun: 'field',
			columns: [
				{ title: 'Field', cell: ([name]) => valueCell(displayName(name)), sortBy: ([name]) => String(name) },
				{ title: 'Value', cell: ([, value]) => valueCell(value), sortBy: ([, value]) => String(value) },
				ctx.may('HPTTL') && {
					title: 'Time to live',
					cell: ([, , ttl]) => (ttl > 0 ? duration(ttl / 1000) : h('span.muted', '–')),
					sortBy: ([, , ttl]) => (ttl > 0 ? ttl : Infinity),
				},
			].filter(Boolean),
			buttons: (row) => [
				rowButton(ctx, 'HSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'HEXPIRE', 'Expire', row[0], () => expire(row)),
				rowButton(ctx, 'HDEL', 'Delete', row[0], async () => {
					if (await confirmDelete('Delete this field?', row[0])) {
						const [name, value] = row;
						const seen =
							value instanceof Truncated
								? [['HSTRLEN', key, name], value.length]
								: [readCommand(name), value];
						replace(...seen, ['HDEL', key, name]);
					}
				}),
			],
			tools: ctx.may('HSET') && h('button.primary', { type: 'button', onclick: add }, 'Add field'),
		});

		const scan = (pattern) => async (cursor) => {
			const options = ['MATCH', pattern, 'COUNT', pageSize];
			const [next, found] = await forPreview(ctx).run('HSCAN', key, cursor ?? '0', ...options);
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
