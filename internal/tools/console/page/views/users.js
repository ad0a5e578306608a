// The users of the server and its roles, and what each may do.

import { h, table } from '../ui.js';

// parse reads a line of ACL LIST: user ada on #hash ~key* &channel* +get (selector) role=reader,writer. Lines about
// roles begin with role.
function parse(line) {
	const [kind, name, ...rules] = line.split(' ');
	const those = (pattern) => rules.filter((rule) => pattern.test(rule)).join(' ');
	return {
		kind,
		name,
		active: rules.includes('on'),
		open: rules.includes('nopass'),
		roles: those(/^role=/)
			.slice('role='.length)
			.replaceAll(',', ' '),
		keys: those(/^\(?(~|%)/),
		channels: those(/^\(?&/),
		commands: those(/^\(?[+-]/),
	};
}

const rules = (title, name) => ({
	title,
	cell: (of) => (of[name] ? h('code.rules', of[name]) : h('span.muted', 'none')),
});
const named = (title) => ({ title, cell: (of) => h('strong', of.name), order: (of) => of.name });
const login = {
	title: 'Login',
	cell: (user) => (!user.active ? 'off' : user.open ? 'without a password' : 'with a password'),
};
const permissions = [rules('Commands', 'commands'), rules('Keys', 'keys'), rules('Channels', 'channels')];

export default {
	name: 'users',
	title: 'Users',
	icon: 'lock',
	needs: ['ACL LIST'],

	mount(el, ctx) {
		const list = (label, columns, rows) => {
			const { el, show } = table(columns, { label });
			show(rows);
			return el;
		};
		ctx.try(async () => {
			const all = (await ctx.run('ACL', 'LIST')).map(parse);
			const users = all.filter((of) => of.kind === 'user');
			const roles = all.filter((of) => of.kind === 'role');
			if (roles.length === 0) {
				el.append(h('section.card', list('Users', [named('User'), login, ...permissions], users)));
				return;
			}
			const columns = [named('User'), login, rules('Roles', 'roles'), ...permissions];
			el.append(
				h('section.card', list('Users', columns, users)),
				h(
					'div.columns',
					h('section.card', h('h2', 'Roles'), list('Roles', [named('Role'), ...permissions], roles)),
				),
			);
		});
	},
};
