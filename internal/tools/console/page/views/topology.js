// The topology view: a master with its replicas and Sentinels, a Raft group, or a cluster, which may be durable. Every
// change shows a plan first.

import { refreshNow } from '../refresh.js';
import { button, bytes, column, count, duration, h, numberColumn, table } from '../ui.js';
import {
	addNode,
	addShard,
	canFailOver,
	failOver as failOverCluster,
	fix,
	Manager,
	removableLeaders,
	removeNode,
	removeShard,
	reshard,
} from './topology/cluster.js';
import { Deployment } from './topology/deployment.js';
import { describe, diagramCard, linkText } from './topology/diagram.js';
import { Migrations, statusCommands } from './topology/migrations.js';
import { mountRaft, raftCommands } from './topology/raft.js';
import { candidates, failOver, changeMaster } from './topology/replication.js';
import { rangesCell, shardColumns } from './topology/shards.js';
import { OperationCard } from './topology/operation.js';

const period = 2000; // milliseconds between refreshes
const busyPeriod = 300; // while an operation is running

/** @type {View} */
export default {
	name: 'topology',
	title: 'Topology',
	icon: 'nodes',
	needs: ['INFO'],
	uses: ['FAILOVER', 'REPLICAOF', 'CLUSTER FAILOVER', 'CLUSTER FORGET', ...statusCommands, ...raftCommands],

	mount(el, ctx) {
		if (ctx.app.session.raft && !ctx.app.session.durableCluster) {
			mountRaft(el, ctx);
			return;
		}
		const deployment = new Deployment(ctx);
		const { group, sentinels } = deployment;
		const operation = new OperationCard();
		const manager = new Manager(ctx, operation, group);
		const migrations = new Migrations(ctx, group);
		const toolbar = new Toolbar(ctx, group, operation, manager, sentinels);
		const diagram = diagramCard(group);
		const label = group.isDurable ? 'Shards' : 'Servers';
		const list = h('section.card', h('h2', label));
		let servers = null;
		el.append(toolbar.el, operation.el, migrations.el, deployment.el, diagram.el, list, sentinels.el);

		function show() {
			diagram.show();
			if (!servers) {
				servers = table(group.isDurable ? shardColumns : columns(group.isCluster), { label });
				list.append(servers.el);
			}
			servers.show(group.shards ?? group.servers);
			migrations.show();
			toolbar.show();
			operation.afterRefresh();
		}

		const pause = () => (operation.check || manager.busy ? busyPeriod : period);
		ctx.every(pause, async () => {
			operation.beforeRefresh();
			await deployment.refresh(manager.busy).catch((error) => {
				if (error.status === 0) {
					manager.showDisconnected();
				}
				throw error;
			});
			if (group.isCluster) {
				const wasBusy = manager.busy;
				await Promise.all([manager.refresh(), migrations.refresh()]);
				if (wasBusy !== manager.busy) {
					refreshNow(); // the health depends on it
				}
			}
			show();
		});
	},
};

const columns = (isCluster) => [
	column('Server', ({ name }) => name),
	{ title: 'Role', cell: (server) => (server.isMaster ? 'master' : `replica of ${server.masterHost}`) },
	{
		title: 'State',
		cell: (server) =>
			server.isMaster && server.info ? 'online' : server.info ? linkText(server) : describe(server),
	},
	{ title: 'Last ack', number: true, cell: ({ lag }) => (lag === null ? '' : duration(lag) + ' ago') },
	{
		title: 'Offset',
		number: true,
		cell: ({ info, isMaster }) => (info ? count(isMaster ? info.master_repl_offset : info.slave_repl_offset) : ''),
	},
	...(isCluster ? [{ title: 'Slots', number: true, cell: ({ slotCount }) => count(slotCount) }] : []),
	numberColumn('Keys', ({ info, keys }) => info && keys),
	numberColumn('Memory', ({ info }) => info?.used_memory, bytes),
	...(isCluster ? [{ title: 'Slot ranges', cell: ({ slots }) => rangesCell(slots) }] : []),
];

// shardOperations returns the operations of a durable cluster. Its groups fail over and settle their slots unaided.
const shardOperations = (manager, group) => [
	['Rebalance', () => manager.begin({ action: 'rebalance' }), manager.may('rebalance')],
	['Move slots', () => reshard(manager, group), manager.may('reshard')],
	['Add a shard', () => addShard(manager), manager.may('add-node')],
	[
		'Remove a shard',
		() => removeShard(manager, group),
		manager.may('del-node'),
		() => removableLeaders(manager, group).length > 0,
	],
];

// Toolbar has a button for each operation that the user may run, disabled while the operation is not possible.
class Toolbar {
	/** @param {Context} ctx */
	constructor(ctx, group, operation, manager, sentinels) {
		this.el = h('div.actions.tools', { role: 'group', 'aria-label': 'Operations' });
		this.all = null;
		this.begin = () => {
			if (group.isCluster) {
				if (group.isDurable) {
					return shardOperations(manager, group);
				}
				return [
					[
						'Fail over',
						() => failOverCluster(manager, group),
						ctx.may('CLUSTER FAILOVER'),
						() => canFailOver(group),
					],
					['Rebalance', () => manager.begin({ action: 'rebalance' }), manager.may('rebalance')],
					['Move slots', () => reshard(manager, group), manager.may('reshard')],
					['Add a node', () => addNode(manager, group), manager.may('add-node')],
					[
						'Remove a node',
						() => removeNode(manager, group),
						manager.may('del-node'),
						() => group.servers.length > 1,
					],
					['Fix', () => fix(manager, group), manager.may('fix')],
				];
			}
			if (sentinels.master) {
				const possible = () => sentinels.first && group.servers.length > 1;
				return [['Fail over', () => sentinels.failOver(operation, group), sentinels.accessible, possible]];
			}
			return [
				[
					'Fail over',
					() => failOver(ctx, group, operation),
					ctx.may('FAILOVER'),
					() => candidates(group).length > 0,
				],
				['Change master', () => changeMaster(ctx, group, operation), ctx.may('REPLICAOF')],
			];
		};
		this.busy = () => operation.check || manager.busy;
	}

	show() {
		this.all ??= this.begin()
			.filter(([, , allowed]) => allowed)
			.map(([name, act, , possible = () => true]) => ({ el: this.el.appendChild(button(name, act)), possible }));
		for (const { el, possible } of this.all) {
			el.disabled = Boolean(this.busy()) || !possible();
		}
	}
}
