// The topology view of a Raft group, with leadership transfer and membership changes.

import { button, bytes, count, dialog, duration, field, h, micros, numberColumn, plural, table } from '../../ui.js';
import { isStandbySiteBehind } from '../health.js';
import { Deployment } from './deployment.js';
import { diagramCard } from './diagram.js';
import { OperationCard } from './operation.js';
import { tolerance } from './raft-group.js';
import { selectWithPlan, serverSelect, steps } from './replication.js';

const period = 1000; // milliseconds between refreshes

export const raftCommands = ['RAFT STATUS', 'RAFT TRANSFER', 'RAFT ADD', 'RAFT REMOVE'];

/** @param {Context} ctx */
export function mountRaft(el, ctx) {
	if (!ctx.may('RAFT STATUS')) {
		el.append(h('p.empty', `This view requires RAFT STATUS, which ${ctx.app.session.user} may not run.`));
		return;
	}
	const deployment = new Deployment(ctx);
	const group = /** @type {import('./raft-group.js').RaftGroup} */ (deployment.group);
	const changes = new Changes(ctx, group);
	const figures = h('dl.figures');
	const diagram = diagramCard(group);
	const nodes = table([...columns, ...latencyColumns(group)], { label: 'Nodes' });
	const cards = [
		h('section.card', { 'aria-label': 'Summary' }, figures),
		diagram.el,
		h('section.card', h('h2', 'Nodes'), nodes.el),
	];
	const showCards = (isShown) => cards.forEach((card) => (card.hidden = !isShown));
	showCards(false);
	el.append(changes.toolbar, changes.operation.el, deployment.el, ...cards);

	ctx.every(period, async () => {
		changes.operation.beforeRefresh();
		try {
			await deployment.refresh();
		} catch (error) {
			showCards(false);
			changes.show(false);
			throw error;
		}
		showCards(true);
		figures.replaceChildren(...summary(group));
		diagram.show();
		nodes.show(group.nodes);
		changes.show(group.isLed);
	});
}

function summary({ status, voters, standbys, leaderNode }) {
	const figure = (name, value, kind = '') => h('div', h('dt.muted', name), h('dd' + kind, value));
	const spare = tolerance(voters);
	const kind = spare > 0 ? '' : spare === 0 ? '.warn' : '.bad';
	const isPresent = ({ member }) => member.reachable && member.role !== 'vacant';
	const reachable = (nodes) => `${nodes.filter(isPresent).length} of ${nodes.length}`;
	const lag = status['standby-lag-seconds'];
	const lagKind = isStandbySiteBehind(leaderNode?.info) ? '.warn' : '';
	const standbySite = [
		figure('Standbys reachable', reachable(standbys)),
		figure('Standby lag', lag < 0 ? 'unknown' : duration(lag), lagKind),
	];
	return [
		figure('Leader', status.leader || 'none', status.leader ? '' : '.bad'),
		figure('Voters reachable', reachable(voters), kind),
		figure('Quorum', spare < 0 ? 'lost' : 'tolerates ' + failures(spare), kind),
		...(standbys.length > 0 ? standbySite : []),
		figure('Term', count(status.term)),
		figure('Commit index', count(status['commit-index'])),
		figure('Commit p99', p99(leaderNode?.info?.raft_commit_usec) || 'none'),
	];
}

const failures = (n) => (n > 0 ? plural(n, 'failure') : 'no failure');

// statusColumn shows a number that each node reports about itself.
const statusColumn = (title, name) => numberColumn(title, ({ status }) => status?.[name]);

const columns = [
	{ title: 'Node', cell: ({ name }) => name },
	{ title: 'Role', cell: ({ role }) => role },
	{ title: 'State', cell: (node) => h('span.' + node.health, node.condition) },
	{
		title: 'Lag',
		number: true,
		cell: ({ member: { role, lag } }) =>
			role === 'leader' || role === 'vacant' ? '' : lag < 0 ? 'unknown' : plural(lag, 'entry'),
	},
	statusColumn('Term', 'term'),
	statusColumn('Commit index', 'commit-index'),
	statusColumn('Last index', 'last-index'),
	{ title: 'Keys', number: true, cell: ({ info, keys }) => (info ? count(keys) : '') },
	{ title: 'Memory', number: true, cell: ({ info }) => (info ? bytes(info.used_memory) : '') },
];

// p99 formats the 99th percentile of a field of INFO latencystats, or returns '' if it has none.
const p99 = (stats) => (stats?.count > 0 && stats.p99 !== undefined ? micros(stats.p99) : '');

const latencyColumns = (group) => [
	{ title: 'Fsync p99', number: true, cell: ({ info }) => p99(info?.raft_fsync_usec) },
	{ title: 'Round trip p99', number: true, cell: ({ host }) => p99(group.leaderNode?.roundTripTo(host)) },
];

// Changes has a button for each change that the user may make, and a card that shows its result.
class Changes {
	/** @param {Context} ctx */
	constructor(ctx, group) {
		this.ctx = ctx;
		this.group = group;
		this.operation = new OperationCard();
		this.isRunning = false;
		const change = (command, name, onclick) => ctx.may(command) && button(name, onclick, { disabled: true });
		this.transferButton = change('RAFT TRANSFER', 'Transfer leadership', () => this.transfer());
		this.toolbar = h(
			'div.actions.tools',
			{ role: 'group', 'aria-label': 'Operations' },
			this.transferButton,
			change('RAFT ADD', 'Add a node', () => this.add()),
			change('RAFT REMOVE', 'Remove a node', () => this.remove()),
		);
	}

	// show enables the buttons of the changes that are possible, and updates the card.
	show(isLed) {
		for (const button of this.toolbar.querySelectorAll('button')) {
			button.disabled =
				!isLed || this.isRunning || (button === this.transferButton && this.successors.length === 0);
		}
		this.operation.afterRefresh();
	}

	get successors() {
		return this.group.voters.filter(({ member }) => member.role === 'voter' && member.reachable);
	}

	// run sends a subcommand of RAFT to the leader and reports whether it succeeded. A failure is shown in the card.
	async run(title, ...args) {
		this.isRunning = true;
		this.operation.hide();
		this.show(false);
		this.operation.show({ stage: 'running', title, text: 'Waiting for the group.' });
		try {
			await this.ctx.run('RAFT', ...args);
			return true;
		} catch (error) {
			this.operation.end(title, error.message.replace(/^ERR /, 'The leader reports: '));
			return false;
		} finally {
			this.isRunning = false;
		}
	}

	async transfer() {
		const plan = steps(
			'The leader pauses writes until the new leader has caught up, usually for a few milliseconds.',
			'It then disconnects its clients, which must reconnect to the new leader. No acknowledged write is lost.',
		);
		const chosen = await dialog('Transfer leadership', [serverSelect('New leader', 'to', this.successors), plan], {
			action: 'Transfer',
		});
		const title = `Transferring the leadership to ${chosen?.to}`;
		if (chosen && (await this.run(title, 'TRANSFER', chosen.to))) {
			const leads = () => this.group.isLed && this.group.status.leader === chosen.to;
			this.operation.watch(() => this.operation.endWithNew(title, 'leader', chosen.to, leads));
		}
	}

	async add() {
		const { group, operation } = this;
		const input = field('Address of the new node', {
			name: 'node',
			placeholder: 'host:port or host:port@busport',
			pattern: '\\S+:\\d+(@\\d+)?',
			required: true,
		});
		const plan = steps(
			`Start the node with an empty directory and “raft-group ${group.status.group}”. Its raft-nodes must list the current nodes and itself.`,
			'It receives a copy of all data as a learner, which does not vote.',
			'When it has caught up, it becomes a voter. A standby does not, and belongs in raft-standby-nodes instead.',
		);
		const standby = h('label', h('input', { type: 'checkbox', name: 'standby' }), ' As a standby, at another site');
		const chosen = await dialog('Add a node', [input, standby, plan], { action: 'Add' });
		const [host] = chosen?.node.toLowerCase().split('@') ?? [];
		const title = `Adding ${host}`;
		if (!chosen || !(await this.run(title, 'ADD', chosen.node, ...(chosen.standby ? ['STANDBY'] : [])))) {
			return;
		}
		operation.watch(() => {
			const node = group.find(host);
			if (node?.isVoter || (node?.isStandby && node.condition === 'online')) {
				return operation.end(title, `Done: ${host} is a ${node.isVoter ? 'voter' : 'standby'}.`);
			}
			const text = node?.member.reachable
				? 'The node is receiving the data.'
				: 'Waiting for the node to connect.';
			operation.show({ stage: 'joining', title, text, buttons: () => [['Hide', () => operation.hide()]] });
			return false;
		});
	}

	async remove() {
		const { group } = this;
		// The likeliest choice is first: a node that is down, and the leader last.
		const rank = ({ member }) => member.reachable + (member.role === 'leader');
		const nodes = group.nodes.toSorted((a, b) => rank(a) - rank(b));
		const describe = ({ name, role, condition }) => `${name} · ${role} · ${condition}`;
		const body = selectWithPlan('Node', 'node', nodes, describe, ({ host }) => removalPlan(group, host));
		const chosen = await dialog('Remove a node', body, { action: 'Remove', danger: true });
		const title = `Removing ${chosen?.node}`;
		if (chosen && (await this.run(title, 'REMOVE', chosen.node))) {
			this.operation.end(title, `Done: ${chosen.node} has left the group and can be stopped.`);
		}
	}
}

function removalPlan({ status, voters, standbys }, host) {
	if (standbys.some((standby) => standby.host === host)) {
		return [`${host} leaves the group and stops serving data. The voters stay the same.`];
	}
	const remaining = voters.filter((voter) => voter.host !== host);
	const spare = tolerance(remaining);
	if (remaining.length < 2 || spare < 0) {
		return ['The group will refuse this, because too few voters would remain. Add or restart a node first.'];
	}
	return [
		host === status.leader && `${host} transfers the leadership and disconnects its clients.`,
		`${host} leaves the group and stops serving data. Its process keeps running.`,
		`The group then has ${plural(remaining.length, 'voter')} and tolerates ${failures(spare)}.`,
	].filter(Boolean);
}
