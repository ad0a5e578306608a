// Where a change of a parameter applies, and how long it lasts. A scope is {label, targets, lasts}: its description,
// the nodes that get the command, beginning with the one that is shown, and a sentence about restarts.

import { parseInfo } from '../info.js';
import { field, h, select } from '../ui.js';
import { lifetime, Nodes } from './nodes.js';

// SettingsNodes selects one node, at first the configured server or the leader of its Raft group.
export class SettingsNodes extends Nodes {
	ownID = ''; // the run_id of the configured server, or of the leader

	get firstLabel() {
		const { raft, durableCluster, server } = this.ctx.app.session;
		return durableCluster ? `Leader of shard ${raft}` : raft ? 'Current leader' : `This server (${server})`;
	}

	// members are the nodes, in which the configured server has the host ''.
	get members() {
		const isOwn = ({ host, info }) => host === '' || info?.run_id === this.ownID;
		return this.all.map((node) => (isOwn(node) ? { ...node, host: '' } : node));
	}

	get selected() {
		const { value } = this.selector;
		const found = this.members.find(({ name, host }) => (value ? name === value : host === ''));
		return [found ?? { name: this.ctx.app.session.server, host: '', info: null }];
	}

	async refresh() {
		if (this.discovers) {
			const { run_id: id } = parseInfo(await this.ctx.run('INFO', 'server'));
			this.refreshedAt = id === this.ownID ? this.refreshedAt : -Infinity; // after a failover, look at once
			this.ownID = id;
			await super.refresh();
		}
	}

	// isShared reports whether a Raft group stores a parameter of node. An ordinary replica of a group has its own.
	isShared({ info }, { about }) {
		return Boolean(this.ctx.app.session.raft && about?.shared && (!info || info.raft_group));
	}

	// scopes returns the scopes for a parameter of node, the usual one first.
	scopes(node, parameter) {
		if (!this.isShared(node, parameter)) {
			return this.nodeScopes(node, (targets) => lifetime(targets, parameter.about?.names ?? [parameter.name]));
		}
		const lasts = 'The group stores it, so it outlasts restarts and failovers.';
		const { shards } = this.group;
		if (!shards?.length || parameter.name === 'requirepass') {
			const label = shards ? 'all shards' : 'all nodes of the group';
			return [{ label, targets: [{ name: 'the leader', host: '' }], lasts }];
		}
		const isShown = ({ nodes }) => Number(nodes.some(({ name }) => name === node.name));
		const targets = shards
			.toSorted((a, b) => isShown(b) - isShown(a))
			.map(({ name, leader, nodes }) => ({ name: 'shard ' + name, host: (leader ?? nodes[0]).host }));
		return [
			{ label: `all ${targets.length} shards`, targets, lasts },
			{ label: 'only ' + targets[0].name, targets: [targets[0]], lasts },
		];
	}

	// nodeScopes returns the scopes for what belongs to each node. describe returns their sentence about restarts.
	nodeScopes(node, describe) {
		const others = this.members.filter(({ name }) => name !== node.name);
		const scope = (label, targets) => ({ label, targets, lasts: describe(targets) });
		const all = scope(`all ${others.length + 1} nodes`, [node, ...others]);
		return others.length > 0 ? [scope('only ' + node.name, [node]), all] : [scope(node.name, [node])];
	}
}

// askScope returns the part of a dialog that shows the scopes, and a function that returns the chosen one.
export function askScope(scopes) {
	const options = scopes.map(({ label }) => label);
	const choice = select({ name: 'scope', onchange: () => (lasts.textContent = chosen().lasts) }, options);
	const chosen = () => scopes[choice.selectedIndex];
	const lasts = h('p.muted', chosen().lasts);
	const where = scopes.length > 1 ? field('Apply to', {}, choice) : h('p', `This applies to ${chosen().label}.`);
	return { el: [where, lasts], chosen };
}
