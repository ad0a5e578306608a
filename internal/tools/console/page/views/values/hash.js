// The editor for hashes, including field TTLs if the server supports them.

import { Truncated, displayName, pairs } from '../../api.js';
import { duration, h } from '../../ui.js';
import { maxEditableBytes, pagedTable, rowButton, scanFilter, tool, valueColumn, writers } from './elements.js';
import { fullValue, readPreview } from './preview.js';
import { confirmDelete, promptTTL, promptValues } from './prompt.js';

const newField = { field: ['Field', '', {}], value: ['Value'] };

/** @type {ValueEditor} */
export default {
	type: 'hash',
	read: 'HSCAN',
	uses: ['HSET', 'HSETEX', 'HDEL', 'HPTTL', 'HEXPIRE', 'HPERSIST'],
	create: { command: 'HSET', fields: newField },

	mount(el, ctx, key) {
		const { add, replace } = writers(ctx, key);
		const onField = (name, command, ...args) => [command, key, ...args, 'FIELDS', 1, name];

		async function edit([namePreview, preview]) {
			const [name, value] = [await fullValue(namePreview), await fullValue(preview, maxEditableBytes)];
			await promptValues(`Field ${displayName(name).slice(0, 100)}`, { value: ['Value', value] }, async (to) => {
				if (ctx.may('HSETEX')) {
					return replace(['HGET', key, name], value, [[...onField(name, 'HSETEX', 'KEEPTTL'), to.value]]);
				}
				const [deadlines] = await ctx.view.runOptional([onField(name, 'HPEXPIRETIME')]); // HSET removes it
				const keep = deadlines?.[0] > 0 ? [onField(name, 'HPEXPIREAT', deadlines[0])] : [];
				return replace(['HGET', key, name], value, [['HSET', key, name, to.value], ...keep]);
			});
		}

		async function expire([preview]) {
			const name = await fullValue(preview);
			const [[ttl], at] = await ctx.view.runAll([onField(name, 'HPTTL'), onField(name, 'HPEXPIRETIME')]);
			await promptTTL(`Time to live of ${displayName(name).slice(0, 100)}`, ttl, (seconds) => {
				const command = seconds ? onField(name, 'HEXPIRE', seconds) : onField(name, 'HPERSIST');
				return replace(onField(name, 'HPEXPIRETIME'), at, [command], {
					refusal: 'The field no longer exists.',
				});
			});
		}

		async function remove([preview, value]) {
			const name = await fullValue(preview);
			if (await confirmDelete('Delete this field?', name)) {
				await replace(['HGET', key, name], value, [['HDEL', key, name]]);
			}
		}

		const save = ({ field, value }) => add('field', ['HGET', key, field], ['HSET', key, field, value]);
		const list = pagedTable(ctx, {
			noun: 'field',
			columns: [
				valueColumn('Field', 0),
				valueColumn('Value', 1),
				ctx.may('HPTTL') && {
					title: 'Time to live',
					cell: ([, , ttl]) => (ttl > 0 ? duration(ttl / 1000) : h('span.muted', ttl ? '–' : '?')),
					sortBy: ([, , ttl]) => (ttl > 0 ? ttl : Infinity),
				},
			].filter(Boolean),
			buttons: (row) => [
				rowButton(ctx, 'HSET', 'Edit', row[0], () => edit(row)),
				rowButton(ctx, 'HEXPIRE', 'Expire', row[0], () => expire(row)),
				rowButton(ctx, 'HDEL', 'Delete', row[0], () => remove(row)),
			],
			tools: tool(ctx, 'HSET', 'Add field', () => promptValues('New field', newField, save)),
		});

		// The flattened reply of HSCAN is the cursor, followed by names and values.
		const readValue = (i, all) => i % 2 === 0 && !(all[i - 1] instanceof Truncated) && ['HGET', key, all[i - 1]];
		const scan = async (cursor, options) => {
			const [next, found] = await readPreview(ctx, ['HSCAN', key, cursor, ...options], readValue);
			const rows = pairs(found);
			const named = rows.filter(([name]) => !(name instanceof Truncated));
			if (ctx.may('HPTTL') && named.length > 0) {
				const ttls = await ctx.run('HPTTL', key, 'FIELDS', named.length, ...named.map(([name]) => name));
				named.forEach((row, i) => row.push(ttls[i]));
			}
			return [next, rows];
		};
		const total = () => ctx.run('HLEN', key);
		el.append(scanFilter('Find fields', list, scan, total), list.el);
	},
};
