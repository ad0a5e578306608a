// Who follows whom: a master with its replicas, or a cluster, and the Sentinels. What changes them shows a plan first.

import { bytes, count, duration, h, table } from '../ui.js';
import { health } from './health.js';
import {
	addNode,
	canFailOver,
	failOver as failOverCluster,
	fix,
	Manager,
	removeNode,
	reshard,
} from './topology/cluster.js';
import { describe, draw, linkText, slotBar } from './topology/draw.js';
import { Group } from './topology/group.js';
import { Migrations, statusCommands } from './topology/migrations.js';
import { problems } from './topology/problems.js';
import { candidates, failOver, follow } from './topology/replication.js';
import { Sentinels } from './topology/sentinel.js';
import { Work } from './topology/work.js';

const period = 2000; // milliseconds between two looks
const busyPeriod = 300; // while something is being done

export default {
	name: 'topology',
	title: 'Topology',
	icon: 'nodes',
	needs: ['INFO'],
	uses: ['FAILOVER', 'REPLICAOF', 'CLUSTER FAILOVER', 'CLUSTER FORGET', ...statusCommands],

	mount(el, ctx) {
		const group = new Group(ctx);
		const work = new Work();
		const manager = new Manager(ctx, work, group);
		const migrations = new Migrations(ctx, group);
		const sentinels = new Sentinels(ctx);
		const wrong = health();
		const tools = new Tools(ctx, group, work, manager, sentinels);
		const picture = h('section.card.map', { 'aria-label': 'Picture' });
		const list = h('section.card', h('h2', 'Servers'));
		let servers = null;
		el.append(tools.el, work.el, migrations.el, wrong.el, picture, list, sentinels.el);

		function drawPicture() {
			const width = picture.clientWidth - 2 * parseFloat(getComputedStyle(picture).paddingLeft);
			picture.replaceChildren(...(group.isCluster ? [slotBar(group)] : []), draw(group, width));
		}

		function show() {
			wrong.show([...sentinels.problems(), ...problems(group, manager.busy)]);
			drawPicture();
			if (!servers) {
				servers = table(columns(group.isCluster), { label: 'Servers' });
				list.append(servers.el);
			}
			servers.show(group.servers);
			migrations.show();
			tools.show();
			work.looked();
		}

		let looked = 0;
		ctx.every(busyPeriod, async () => {
			if (!work.check && !manager.busy && Date.now() - looked < period) {
				return;
			}
			looked = Date.now();
			try {
				await Promise.all([group.look(), sentinels.look()]);
				if (group.isCluster) {
					const wasBusy = manager.busy;
					await Promise.all([manager.look(), migrations.look()]);
					looked = wasBusy && !manager.busy ? 0 : looked; // so that the picture is that of the end
				}
			} catch (error) {
				if (ctx.signal.aborted) {
					return;
				}
				if (error.status === 0) {
					wrong.show([{ bad: true, text: error.message, advice: 'Start it again, or look at the network.' }]);
					manager.lose();
				} else {
					wrong.show([{ bad: true, text: 'The server does not answer.', advice: error.message }]);
				}
				return;
			}
			if (!ctx.signal.aborted) {
				show();
			}
		});
		new ResizeObserver(() => el.isConnected && group.servers.length > 0 && drawPicture()).observe(el);
	},
};

const columns = (isCluster) => [
	{ title: 'Server', cell: ({ name }) => name, order: ({ name }) => name },
	{ title: 'Role', cell: (server) => (server.isMaster ? 'master' : `replica of ${server.follows}`) },
	{
		title: 'State',
		cell: (server) => (server.isMaster && server.info ? 'runs' : server.info ? linkText(server) : describe(server)),
	},
	{ title: 'Last heard of', number: true, cell: ({ lag }) => (lag === null ? '' : duration(lag) + ' ago') },
	{
		title: 'Offset',
		number: true,
		cell: ({ info, isMaster }) => (info ? count(isMaster ? info.master_repl_offset : info.slave_repl_offset) : ''),
	},
	...(isCluster ? [{ title: 'Slots', number: true, cell: ({ slotCount }) => count(slotCount) }] : []),
	{ title: 'Keys', number: true, cell: ({ info, keys }) => (info ? count(keys) : ''), order: ({ keys }) => keys },
	{
		title: 'Memory',
		number: true,
		cell: ({ info }) => (info ? bytes(info.used_memory) : ''),
		order: ({ info }) => info?.used_memory ?? 0,
	},
];

// Tools are the buttons for what the visitor may do, as far as it is possible now.
class Tools {
	constructor(ctx, group, work, manager, sentinels) {
		this.el = h('div.actions.tools', { role: 'group', 'aria-label': 'What can be changed' });
		this.all = null;
		this.begin = async () => {
			if (group.isCluster) {
				await ctx.try(() => manager.learn());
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
				return [['Fail over', () => sentinels.failOver(work, group), sentinels.asked, possible]];
			}
			return [
				[
					'Fail over',
					() => failOver(ctx, group, work),
					ctx.may('FAILOVER'),
					() => candidates(group).length > 0,
				],
				['Change who follows whom', () => follow(ctx, group, work), ctx.may('REPLICAOF')],
			];
		};
		this.busy = () => work.check || manager.busy;
	}

	async show() {
		this.all ??= this.begin().then((tools) =>
			tools
				.filter(([, , allowed]) => allowed)
				.map(([name, act, , possible = () => true]) => {
					const button = h('button', { type: 'button', onclick: act }, name);
					this.el.append(button);
					return { button, possible };
				}),
		);
		for (const { button, possible } of await this.all) {
			button.disabled = Boolean(this.busy()) || !possible();
		}
	}
}
