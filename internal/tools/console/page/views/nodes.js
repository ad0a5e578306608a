// Support for views that combine all nodes of a cluster or a Raft group, or a master and its replicas, in one table.

import { pairs } from '../api.js';
import { checkedWrite } from '../checked-write.js';
import { refreshNow } from '../refresh.js';
import { confirm, count, dialog, field, h, notice } from '../ui.js';
import { health } from './health.js';
import { newGroup } from './topology/deployment.js';

const discoveryInterval = 10_000; // milliseconds between node discoveries

// Nodes provides three UI parts: selector picks one node or all, column is a table column for rows with a node, and
// errors lists the failing nodes. A node is {name, host, info}, where host is the argument for ctx.forNode.
export class Nodes {
	/** @param {Context} ctx */
	constructor(ctx) {
		this.ctx = ctx;
		this.group = newGroup(ctx);
		this.refreshedAt = -Infinity;
		this.discovers = ctx.may('INFO'); // if false, the only node is the configured server, or a group's leader
		this.all = [{ name: ctx.app.session.server, host: '', info: null }];
		this.selector = h('select', { 'aria-label': 'Node', hidden: true, onchange: () => ctx.status.reset() });
		this.errorList = health();
		this.errors = this.errorList.el;
		this.errors.hidden = true;
		this.column = {
			title: 'Node',
			hidden: () => this.all.length === 1,
			cell: ({ node }) => h('span.muted', node.name),
			sortBy: ({ node }) => node.name,
		};
	}

	async refresh() {
		if (!this.discovers || performance.now() - this.refreshedAt < discoveryInterval) {
			return;
		}
		const servers = await this.group.refresh();
		this.refreshedAt = performance.now();
		const before = this.selector.value; // only now, because the user may have chosen during the discovery
		this.all = servers.map(({ name, host, info, isConfigured: isOwn }) => ({
			name,
			host: isOwn ? '' : host,
			info,
		}));
		const options = this.all.map(({ name }) => h('option', name));
		this.selector.replaceChildren(h('option', { value: '' }, this.firstLabel), ...options);
		this.selector.value = this.all.some(({ name }) => name === before) ? before : '';
		this.selector.hidden = options.length === 1;
	}

	// firstLabel is the label of the selector's first option.
	get firstLabel() {
		return `All ${count(this.all.length)} nodes`;
	}

	get selected() {
		return this.all.filter(({ name }) => !this.selector.value || name === this.selector.value);
	}

	// run runs a command on the selected nodes and returns {node, reply} for each node that succeeds. It throws if none
	// does.
	async run(...command) {
		await this.refresh();
		const outcomes = await this.#settle(this.selected, command);
		const failed = outcomes.filter(({ error }) => error);
		this.errors.hidden = failed.length === 0 || failed.length === outcomes.length;
		if (failed.length === outcomes.length) {
			throw failed[0].error;
		}
		const verb = ({ status }) => (status === 502 ? 'is not responding' : 'is left out');
		this.errorList.show(
			failed.map(({ node, error }) => ({
				bad: true,
				text: `${node.name} ${verb(error)}.`,
				advice: error.message,
			})),
		);
		return outcomes.filter(({ error }) => !error);
	}

	async #settle(nodes, command, ctx = this.ctx) {
		const hosts = nodes.map(({ host }) => host);
		const answers = nodes.length > 0 ? await ctx.runEach([command], hosts) : [];
		return nodes.map((node, i) => ({ node, ...answers[i][0] }));
	}

	// parameter returns {node, value} of a configuration parameter for each selected node. value is null if the user
	// may not run CONFIG GET.
	async parameter(name) {
		if (!this.ctx.may('CONFIG GET')) {
			return this.selected.map((node) => ({ node, value: null }));
		}
		const found = await this.run('CONFIG', 'GET', name);
		return found.flatMap(({ node, reply }) => pairs(reply).map(([, value]) => ({ node, value })));
	}

	// runOn runs a command on nodes, and returns {node, error} for each failure.
	async runOn(nodes, command, ctx = this.ctx) {
		const outcomes = await this.#settle(nodes, command, ctx);
		refreshNow();
		return outcomes.filter(({ error }) => error);
	}

	// resetLog runs a command that empties a log on the selected nodes, once the user has confirmed that.
	async resetLog(title, question, command) {
		const nodes = this.selected;
		if (await confirm(title, `${question} This applies to ${names(nodes)}.`, 'Reset')) {
			await report(nodes, await this.runOn(nodes, command), 'The entries were deleted.');
		}
	}

	// setParameter sets a parameter on nodes, and returns the failures as runOn does. Unless seen is null, the first
	// node must still have that value. If it does not, the user is shown format(its value), and may cancel. The result
	// is then null.
	async setParameter(nodes, name, seen, value, format = (now) => now) {
		const [first, ...others] = nodes;
		const ctx = this.ctx.withConsent();
		const command = ['CONFIG', 'SET', name, value];
		const read = ['CONFIG', 'GET', name];
		const describe = ([now]) => format(pairs(now)[0][1]);
		const condition = { seen: seen === null ? [] : [[read, [name, seen]]], describe };
		const result = await checkedWrite(ctx.forNode(first.host), condition, command);
		return result === 'done' ? this.runOn(others, command, ctx) : null;
	}

	// changeThreshold asks for a parameter of the selected nodes. suggest returns the field's value for the current one.
	async changeThreshold(name, title, label, min, suggest = (value) => value) {
		const known = await this.parameter(name);
		const nodes = known.map(({ node }) => node);
		const value = suggest(known[0].value);
		const input = field(label, { name: 'value', type: 'number', min, required: true, value });
		const scope = h('p.muted', `This applies to ${names(nodes)}. ${lifetime(nodes, [name], ' in Configuration')}`);
		const answer = await dialog(title, [input, scope], { action: 'Change' });
		const failures = answer && (await this.setParameter(nodes, name, known[0].value, answer.value));
		if (failures) {
			await report(nodes, failures, 'Threshold changed.');
		}
	}
}

export const names = (nodes) => nodes.map(({ name }) => name).join(', ');

// mayHaveFile reports whether a node has a configuration file, or does not tell.
export const mayHaveFile = ({ info }) => info?.config_file !== '';

// lifetime says how long a change to a parameter of the nodes themselves lasts. aliases are the parameter's names.
export function lifetime(nodes, aliases, where = '') {
	const overrides = ({ info }) => info?.config_overrides?.split(',').some((name) => aliases.includes(name));
	const limit = (found, reason) =>
		found.length > 0 &&
		`${found.length < nodes.length ? `On ${names(found)}, it` : 'It'} lasts until a restart, because ${reason}.`;
	const reasons = [
		limit(
			nodes.filter((node) => !mayHaveFile(node)),
			'there is no configuration file to save it in',
		),
		limit(nodes.filter(mayHaveFile).filter(overrides), 'an option on the command line overrides the file'),
	].filter(Boolean);
	const isUnknown = nodes.some(({ info }) => info?.config_overrides === undefined);
	const caveat = isUnknown ? ' and no option on the command line overrides the file' : '';
	return reasons.join(' ') || `It lasts until a restart, unless you use “Save to file”${where}${caveat}.`;
}

// report shows the result of a command on nodes. It throws if all have failed.
export async function report(nodes, failures, success) {
	if (failures.length === nodes.length) {
		throw failures[0]?.error ?? new Error('No node is responding.');
	}
	if (failures.length === 0) {
		notice(success);
		return;
	}
	const reasons = failures.map(({ node, error }) => h('p', h('strong', node.name), ': ', error.message));
	await dialog(`Failed on ${failures.length} of ${nodes.length} nodes`, reasons, { action: '' });
}

// describeThreshold returns format(value) if all nodes have the same value, and '' if the value is unknown.
export function describeThreshold(known, format) {
	const values = [...new Set(known.map(({ value }) => value))];
	if (values.length > 1) {
		return 'The nodes have different thresholds.';
	}
	return (values[0] ?? null) === null ? '' : format(Number(values[0]));
}
