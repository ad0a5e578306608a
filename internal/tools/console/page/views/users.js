// The users view: ACL users and roles with their permissions.

import { h, table } from '../ui.js';

// parse parses a line of ACL LIST: user ada on #hash ~key* &channel* +get (selector) role=reader,writer. The lines of
// roles begin with "role".
function parse(line) {
	const [kind, name, ...rules] = line.split(' ');
	const matching = (pattern) => rules.filter((rule) => pattern.test(rule)).join(' ');
	return {
		kind,
		name,
		active: rules.includes('on'),
		open: rules.includes('nopass'),
		roles: matching(/^role=/)
			.slice('role='.length)
			.replaceAll(',', ' '),
		keys: matching(/^\(?(~|%)/),
		channels: matching(/^\(?&/),
		commands: matching(/^\(?[+-]/),
	};
}

const rules = (title, name) => ({
	title,
	cell: (entry) => (entry[name] ? h('code.rules', entry[name]) : h('span.muted', 'none')),
});
const named = (title) => ({ title, cell: (entry) => h('strong', entry.name), sortBy: (entry) => entry.name });
const login = {
	title: 'Login',
	cell: (user) => (!user.active ? 'disabled' : user.open ? 'no password' : 'password'),
};
const permissions = [rules('Commands', 'commands'), rules('Keys', 'keys'), rules('Channels', 'channels')];

export default {
	name: 'users',
	title: 'Users',
	icon: 'lock',
	perNode: true, // a Raft group does not replicate the users
	needs: ['ACL LIST'],

	mount(el, ctx) {
		const list = (label, columns, rows) => {
			const { el, show } = table(columns, { label });
			show(rows);
			return el;
		};
		ctx.try(async () => {
			const all = (await ctx.run('ACL', 'LIST')).map(parse);
			const users = all.filter((entry) => entry.kind === 'user');
			const roles = all.filter((entry) => entry.kind === 'role');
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
