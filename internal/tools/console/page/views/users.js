// The users view: lists ACL users, their accounts and roles, and creates, edits and deletes users.
//
// Servers do not replicate their users, so the view reads and changes them on every node. A row is one definition of a
// user, with the nodes that have it. Only a Raft group shares its users, which are changed on the leader.

import { logout } from '../api.js';
import { refreshNow } from '../refresh.js';
import { confirm, dialog, h, plural, redraw, table } from '../ui.js';
import { mayHaveFile, names, Nodes, report } from './nodes.js';
import { accounts } from './users/accounts.js';
import { changeRules, parse } from './users/acl.js';
import { editUser } from './users/editor.js';
import { rowButton, tool } from './values/elements.js';

const period = 5000;

function describeLogin({ active, open, passwords }) {
	if (!active) {
		return h('span.muted', 'disabled');
	}
	return open ? 'no password' : passwords ? plural(passwords, 'password') : 'impossible: no password is set';
}

// list returns a table of users or roles, with the columns before and after those of the permissions.
function list(title, entries, before, after) {
	const rules = (title, name, isOptional) => ({
		title,
		cell: (entry) =>
			entry[name] ? h('code', entry[name]) : h('span.muted', name === 'databases' ? 'all' : 'none'),
		hidden: () => isOptional && !entries.some((entry) => entry[name]),
	});
	const columns = [
		{ title, cell: ({ name }) => h('strong', name), sortBy: ({ name }) => name },
		...before,
		rules('Roles', 'roles', true),
		rules('Commands', 'commands'),
		rules('Keys', 'keys'),
		rules('Channels', 'channels'),
		rules('Databases', 'databases', true),
		rules('Selectors', 'selectors', true),
		rules('Limits', 'limits', true),
		...after,
	];
	const { el, show } = table(columns, { label: title + 's' });
	show(entries);
	return el;
}

class Users {
	/** @param {Context} ctx */
	constructor(el, ctx) {
		this.ctx = ctx;
		this.nodes = new Nodes(ctx);
		this.reached = []; // the selected nodes that have listed their users
		this.fileless = []; // those of them that have no file to save the users in
		this.isShared = Boolean(ctx.app.session.raft); // whether a Raft group replicates and stores the users
		this.content = h('div.data');
		this.accounts = accounts();
		this.shown = ''; // identifies the content
		this.nodes.discovers &&= !this.isShared;
		this.saveButton = h(
			'div',
			{ hidden: true },
			tool(ctx, 'ACL SAVE', 'Save to file', () => this.saveToFile()),
		);
		const tools = h(
			'div.tools',
			tool(ctx, 'ACL SETUSER', 'New user', () => this.edit()),
			this.nodes.selector,
			h('span.muted', this.isShared && 'Users apply to all nodes, which store them.'),
			this.saveButton,
		);
		el.append(this.nodes.errors, tools, this.content, h('div.data', this.accounts.el));
	}

	isSelf(user) {
		return user?.name === this.ctx.app.session.user;
	}

	// read returns the distinct users and roles of the selected nodes.
	async read() {
		const replies = await this.nodes.run('ACL', 'LIST');
		const byLine = new Map();
		for (const { node, reply } of replies) {
			for (const entry of reply.map(parse)) {
				byLine.set(entry.line, { ...entry, nodes: [...(byLine.get(entry.line)?.nodes ?? []), node] });
			}
		}
		this.reached = replies.map(({ node }) => node);
		return [...byLine.values()].sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
	}

	// load shows the users. It keeps the tables and their order while they are current.
	async load() {
		if (this.ctx.may('INFO')) {
			this.accounts.show(await this.nodes.run('INFO', 'users'));
		}
		const all = await this.read();
		const aclFiles = await this.nodes.parameter('aclfile');
		this.fileless = aclFiles
			.filter(({ node, value }) => value === '' && !mayHaveFile(node))
			.map(({ node }) => node);
		this.saveButton.hidden = this.isShared || this.fileless.length === this.reached.length;
		const before = this.shown;
		this.shown = String([names(this.reached), all.map(({ line, nodes }) => line + names(nodes))]);
		if (this.shown === before) {
			return;
		}
		const [users, roles] = ['user', 'role'].map((kind) => all.filter((entry) => entry.kind === kind));
		const where = {
			title: 'Nodes',
			hidden: () => this.nodes.all.length === 1,
			cell: ({ nodes }) => (nodes.length === this.nodes.all.length ? 'all' : names(nodes)),
		};
		const actions = { title: '', cell: (user) => user.isText && h('div.actions', this.actions(user)) };
		redraw(
			this.content,
			h('section.card', list('User', users, [{ title: 'Login', cell: describeLogin }], [where, actions])),
			roles.length ? h('div.columns', h('section.card', h('h2', 'Roles'), list('Role', roles, [], [where]))) : '',
		);
	}

	actions(user) {
		const action = (command, text, run) => rowButton(this.ctx, command, text, user.name, run);
		const isDeletable = user.name !== 'default' && !this.isSelf(user);
		return [
			user.nodes.length < this.reached.length && action('ACL SETUSER', 'Copy', () => this.copy(user)),
			action('ACL SETUSER', 'Edit', () => this.edit(user)),
			isDeletable && action('ACL DELUSER', 'Delete', () => this.remove(user)),
		];
	}

	// scope says which nodes a change affects, if there are several.
	scope(nodes) {
		return this.nodes.all.length > 1 ? `This applies to ${names(nodes)}.` : '';
	}

	// expect throws unless the nodes still have the user that is displayed, or no user of that name if it is undefined.
	async expect(name, user) {
		const current = (await this.read()).filter((entry) => entry.kind === 'user' && entry.name === name);
		if (!user && current.length > 0) {
			throw new Error(`The user ${name} exists already.`);
		}
		if (user && names(current.find(({ line }) => line === user.line)?.nodes ?? []) !== names(user.nodes)) {
			refreshNow();
			throw new Error(`${name} or its nodes have changed since the list was loaded. Start again from the list.`);
		}
	}

	async change(nodes, command, success) {
		const lasts =
			this.fileless.length > 0
				? ` It lasts until a restart, because there is no file to save it in on ${names(this.fileless)}.`
				: ' Use “Save to file” to keep the change after a restart.';
		await report(nodes, await this.nodes.runOn(nodes, ['ACL', ...command]), success + (this.isShared ? '' : lasts));
	}

	edit(user) {
		const isSelf = this.isSelf(user);
		return editUser(user, { isSelf, scope: this.scope(user?.nodes ?? this.reached) }, async (form) => {
			const name = user?.name ?? form.user;
			const rules = changeRules(user, form);
			const warning =
				`You are logged in as ${name}. Unless the new permissions allow ACL SETUSER, only another user can ` +
				'undo this change.';
			if (
				isSelf &&
				rules.includes('-@all') &&
				!(await confirm('Change your own permissions?', warning, 'Change'))
			) {
				throw new Error('Nothing was changed.');
			}
			await this.expect(name, user);
			const success = `${name} was ${user ? 'changed' : 'created'}.`;
			await this.change(user?.nodes ?? this.reached, ['SETUSER', name, ...rules], success);
			await (isSelf && renewSession(form.login === 'set'));
		});
	}

	async copy(user) {
		const others = this.reached.filter((node) => !user.nodes.some(({ name }) => name === node.name));
		const text = `${user.name} is created or replaced on ${names(others)}, with these permissions and passwords.`;
		if (await confirm(`Copy ${user.name} to the other nodes?`, text, 'Copy')) {
			await this.expect(user.name, user);
			await this.change(others, ['SETUSER', user.name, 'reset', ...user.rules], `${user.name} was copied.`);
		}
	}

	async remove(user) {
		const text = `Clients, replicas and Sentinels that use it are disconnected. ${this.scope(user.nodes)}`;
		if (await confirm(`Delete the user ${user.name}?`, text, 'Delete')) {
			await this.change(user.nodes, ['DELUSER', user.name], `${user.name} was deleted.`);
		}
	}

	async saveToFile() {
		const nodes = this.reached;
		const text =
			'ACL SAVE writes the users to the ACL file. On a server without one, CONFIG REWRITE writes them to the ' +
			`configuration file, together with all current settings. ${this.scope(nodes)}`;
		if (!(await dialog('Save the users?', h('p', text), { action: 'Save' }))) {
			return;
		}
		const lacksFile = ({ error }) => error.message.includes('not configured to use an ACL file');
		const failures = await this.nodes.runOn(nodes, ['ACL', 'SAVE']);
		const rest = failures.filter(lacksFile).map(({ node }) => node);
		const more = await this.nodes.runOn(rest, ['CONFIG', 'REWRITE']);
		await report(nodes, [...failures.filter((failure) => !lacksFile(failure)), ...more], 'Users saved.');
	}
}

// renewSession makes the page check the permissions again, or ask for a login if the session's password is obsolete.
async function renewSession(hasNewPassword) {
	if (hasNewPassword) {
		await logout();
	}
	dispatchEvent(new Event('sessionend'));
}

/** @type {View} */
export default {
	name: 'users',
	title: 'Users',
	icon: 'lock',
	needs: ['ACL LIST'],
	uses: ['ACL SETUSER', 'ACL DELUSER', 'ACL SAVE'],

	mount(el, ctx) {
		const users = new Users(el, ctx);
		ctx.every(period, () => users.load());
	},
};
