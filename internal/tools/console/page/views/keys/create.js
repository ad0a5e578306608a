// Making a key of any type that the server has.

import { change } from '../../change.js';
import { dialog, field, h } from '../../ui.js';
import { ask } from '../values/elements.js';
import { values } from '../values/index.js';

// createKey asks for a key and its first content. It returns the name, or null if none was made.
export async function createKey(ctx, prefix) {
	const possible = values.filter(({ create }) => ctx.may(create.command));
	const types = possible.map((value) => h('option', { value: value.type }, value.title ?? value.type));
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
	const { create, title } = possible.find((value) => value.type === type);
	const content = await ask(`New ${title ?? type}: ${key}`, create.fields, 'Create');
	const made =
		content &&
		(await ctx.try(async () => {
			if ((await ctx.run('TYPE', key)) !== 'none') {
				throw new Error(`There is a key ${key} already.`);
			}
			const seen = [[['TYPE', key], 'none']];
			await change(ctx, { key, seen }, [create.command, key, ...create.args(content)]);
		}));
	return made ? key : null;
}
