// The dialog for creating a key of any supported type.

import { displayName } from '../../api.js';
import { checkedWrite } from '../../checked-write.js';
import { select } from '../../ui.js';
import { values } from '../values/index.js';
import { promptValues } from '../values/prompt.js';

// createKey prompts for a name, a type and an initial value. It calls created with the name once the key exists.
/** @param {Context} ctx */
export function createKey(ctx, prefix, created) {
	const creatable = values.filter(({ create }) => ctx.may(create.command));
	const types = creatable.map((value) => [value.type, value.title ?? value.type]);
	const next = async ({ key, type }) => {
		const refusal = `The key ${displayName(key)} already exists.`;
		if ((await ctx.run('TYPE', key)) !== 'none') {
			throw new Error(refusal);
		}
		const { create, title } = creatable.find((value) => value.type === type);
		const save = (content) => {
			const command = [create.command, key, ...(create.args ?? Object.values)(content)];
			return checkedWrite(ctx, { key, type: 'none', refusal }, command);
		};
		if (await promptValues(`New ${title ?? type}: ${displayName(key)}`, create.fields, save, 'Create')) {
			created(key);
		}
	};
	const fields = { key: ['Name', prefix, { required: true }], type: ['Type', select({ name: 'type' }, types)] };
	return promptValues('New key', fields, next, 'Next');
}
