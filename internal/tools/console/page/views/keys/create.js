// The dialog for creating a key of any supported type.

import { checkedWrite } from '../../checked-write.js';
import { dialog, field, h } from '../../ui.js';
import { promptValues } from '../values/elements.js';
import { values } from '../values/index.js';

// createKey prompts for a name, a type and an initial value. It returns the name, or null if no key was created.
/** @param {Context} ctx */
export async function createKey(ctx, prefix) {
	const creatable = values.filter(({ create }) => ctx.may(create.command));
	const types = creatable.map((value) => h('option', { value: value.type }, value.title ?? value.type));
	const first = await dialog(
		'New key',
		[
			field('Name', { name: 'key', value: prefix, required: true, spellcheck: 'false' }),
			field('Type', {}, h('select', { name: 'type' }, types)),
		],
		{ action: 'Next' },
	);
	if (!first) {
		return null;
	}
	const { key, type } = first;
	const { create, title } = creatable.find((value) => value.type === type);
	const content = await promptValues(`New ${title ?? type}: ${key}`, create.fields, 'Create');
	const created =
		content &&
		(await ctx.try(async () => {
			if ((await ctx.run('TYPE', key)) !== 'none') {
				throw new Error(`The key ${key} already exists.`);
			}
			const seen = [[['TYPE', key], 'none']];
			await checkedWrite(ctx, { key, seen }, [create.command, key, ...(create.args ?? Object.values)(content)]);
		}));
	return created ? key : null;
}
