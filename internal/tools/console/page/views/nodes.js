// The servers that belong together, for views that show them in one table: those of a cluster, or a master with its
// replicas.

import { pairs, ReplyError } from '../api.js';
import { change } from '../change.js';
import { count, h } from '../ui.js';
import { health } from './health.js';
import { Group } from './topology/group.js';

const lookEvery = 10_000; // milliseconds between two looks at which servers there are

// Nodes has a choice of one server or all, column for tables whose rows have a node, and missing, which names the
// servers that do not answer. changed is called when the visitor has chosen. A node is {name, at}: the latter is for
// ctx.at.
export class Nodes {
	constructor(ctx, changed) {
		this.ctx = ctx;
		this.group = new Group(ctx);
		this.looked = -Infinity;
		this.all = [{ name: ctx.app.session.server, at: '' }];
		this.choice = h('select', { 'aria-label': 'Node', hidden: true, onchange: changed });
		this.down = health();
		this.missing = this.down.el;
		this.missing.hidden = true;
		this.column = {
			title: 'Node',
			hidden: () => this.all.length === 1,
			cell: ({ node }) => h('span.muted', node.name),
			order: ({ node }) => node.name,
		};
	}

	async look() {
		if (!this.ctx.may('INFO') || performance.now() - this.looked < lookEvery) {
			return;
		}
		this.looked = performance.now();
		const before = this.choice.value;
		const servers = await this.group.look();
		this.all = servers.map(({ name, host, here }) => ({ name, at: here ? '' : host }));
		const names = this.all.map(({ name }) => h('option', name));
		this.choice.replaceChildren(h('option', { value: '' }, `All ${count(names.length)} nodes`), ...names);
		this.choice.value = this.all.some(({ name }) => name === before) ? before : '';
		this.choice.hidden = names.length === 1;
	}

	get chosen() {
		return this.all.filter(({ name }) => !this.choice.value || name === this.choice.value);
	}

	// run runs a command on the chosen servers and returns {node, reply} for each that answers.
	async run(...command) {
		await this.look();
		const nodes = this.chosen;
		const answers = await this.ctx.runEach(
			[command],
			nodes.map(({ at }) => at),
		);
		const replies = nodes.map((node, i) => ({ node, reply: [answers[i]].flat()[0] }));
		const failed = replies.filter(({ reply }) => reply instanceof Error);
		if (failed.length > 0 && this.all.length === 1) {
			throw failed[0].reply;
		}
		this.missing.hidden = failed.length === 0;
		this.down.show(
			failed.map(({ node, reply }) => ({
				bad: true,
				text: `${node.name} ${reply instanceof ReplyError ? 'refuses to tell.' : 'does not answer.'}`,
				advice: reply.message,
			})),
		);
		return replies.filter(({ reply }) => !(reply instanceof Error));
	}

	// parameter returns {node, value} of a parameter of the configuration for each server; value is null for visitors
	// who may not know it.
	async parameter(name) {
		if (!this.ctx.may('CONFIG GET')) {
			return this.chosen.map((node) => ({ node, value: null }));
		}
		const found = await this.run('CONFIG', 'GET', name);
		return found.flatMap(({ node, reply }) => pairs(reply).map(([, value]) => ({ node, value })));
	}

	// setParameter changes what parameter has returned. It returns whether the visitor still wanted that on each server.
	async setParameter(name, known, value) {
		for (const { node, value: seen } of known) {
			const look = [
				['CONFIG', 'GET', name],
				[name, seen],
			];
			const condition = { key: null, seen: seen === null ? [] : [look] };
			if ((await change(this.ctx.at(node.at), condition, ['CONFIG', 'SET', name, value])) !== 'done') {
				return false;
			}
		}
		return true;
	}
}

// told is what say makes of a parameter's value, if all nodes have the same; it is '' if the visitor may not know it.
export function told(known, say) {
	const values = [...new Set(known.map(({ value }) => value))];
	if (values.length > 1) {
		return 'The nodes have different limits.';
	}
	return (values[0] ?? null) === null ? '' : say(Number(values[0]));
}
