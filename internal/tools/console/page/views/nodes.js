// Support for views that combine all nodes of a cluster or a Raft group, or a master and its replicas, in one table.

import { pairs, ReplyError } from '../api.js';
import { checkedWrite } from '../checked-write.js';
import { count, h } from '../ui.js';
import { health } from './health.js';
import { RaftGroup } from './topology/raft-group.js';
import { newGroup } from './topology/shards.js';

const discoveryInterval = 10_000; // milliseconds between node discoveries

// Nodes provides three UI parts: selector picks one node or all, column is a table column for rows with a node, and
// errors lists the failing nodes. changed is called when the selection changes. A node is {name, host}, where host is
// the argument for ctx.forNode.
export class Nodes {
	/** @param {Context} ctx */
	constructor(ctx, changed) {
		this.ctx = ctx;
		this.group = ctx.may('RAFT STATUS') && !ctx.app.session.durableCluster ? new RaftGroup(ctx) : newGroup(ctx);
		this.refreshedAt = -Infinity;
		this.discovers = ctx.may('INFO'); // if false, the only node is the configured server, or a group's leader
		this.all = [{ name: ctx.app.session.server, host: '' }];
		this.selector = h('select', { 'aria-label': 'Node', hidden: true, onchange: changed });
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
		this.refreshedAt = performance.now();
		const servers = await this.group.refresh();
		const before = this.selector.value; // only now, because the user may have chosen during the discovery
		this.all = servers.map(({ name, host, isConfigured }) => ({ name, host: isConfigured ? '' : host }));
		const names = this.all.map(({ name }) => h('option', name));
		this.selector.replaceChildren(h('option', { value: '' }, `All ${count(names.length)} nodes`), ...names);
		this.selector.value = this.all.some(({ name }) => name === before) ? before : '';
		this.selector.hidden = names.length === 1;
	}

	get selected() {
		return this.all.filter(({ name }) => !this.selector.value || name === this.selector.value);
	}

	// run runs a command on the selected nodes and returns {node, reply} for each node that succeeds.
	async run(...command) {
		await this.refresh();
		const nodes = this.selected;
		const answers = await this.ctx.runEach(
			[command],
			nodes.map(({ host }) => host),
		);
		const replies = nodes.map((node, i) => ({ node, reply: [answers[i]].flat()[0] }));
		const failed = replies.filter(({ reply }) => reply instanceof Error);
		if (failed.length > 0 && this.all.length === 1) {
			throw failed[0].reply;
		}
		this.errors.hidden = failed.length === 0;
		this.errorList.show(
			failed.map(({ node, reply }) => ({
				bad: true,
				text: `${node.name} ${reply instanceof ReplyError ? 'rejected the command.' : 'is not responding.'}`,
				advice: reply.message,
			})),
		);
		return replies.filter(({ reply }) => !(reply instanceof Error));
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

	// setParameter sets a parameter on the nodes in known, a result of parameter. It returns false if the user cancels
	// after a conflict.
	async setParameter(name, known, value) {
		for (const { node, value: seen } of known) {
			const check = [
				['CONFIG', 'GET', name],
				[name, seen],
			];
			const condition = { key: null, seen: seen === null ? [] : [check] };
			if (
				(await checkedWrite(this.ctx.forNode(node.host), condition, ['CONFIG', 'SET', name, value])) !== 'done'
			) {
				return false;
			}
		}
		return true;
	}
}

// describeThreshold returns format(value) if all nodes have the same value, and '' if the value is unknown.
export function describeThreshold(known, format) {
	const values = [...new Set(known.map(({ value }) => value))];
	if (values.length > 1) {
		return 'The nodes have different thresholds.';
	}
	return (values[0] ?? null) === null ? '' : format(Number(values[0]));
}
