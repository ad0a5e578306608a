// Cluster operations. The console runs them as redis-cli --cluster would; this module shows the plan and the progress.

import { cluster, replyOf } from '../../api.js';
import { confirm, count, dialog, field, h, notice, plural, select, table } from '../../ui.js';
import { timeLeft } from './migrations.js';
import { endFailover, isPromoted, nameWithLag, selectWithPlan, serverSelect, steps } from './replication.js';

const titles = {
	rebalance: 'Rebalance',
	reshard: 'Move slots',
	fix: 'Fix',
	'add-node': 'Add a node',
	'del-node': 'Remove a node',
};

// titleOf returns the name of an action. In a durable cluster, whole shards are added and removed.
const titleOf = (action, { isDurable }) => titles[action].replace('node', isDurable ? 'shard' : 'node');

// Manager starts cluster jobs and displays the current job, even if another user started it.
export class Manager {
	/** @param {Context} ctx */
	constructor(ctx, operation, group) {
		this.ctx = ctx;
		this.group = group;
		this.operation = operation;
		this.offers = null; // the actions that the user may begin
		this.busy = false; // a job is being planned, reviewed or executed
		this.shown = false;
	}

	may(action) {
		return this.offers.includes(action);
	}

	// request sends a request through a live node, because the configured node may be down.
	request(params) {
		return cluster({ member: this.group.liveNode, ...params }, this.ctx.signal);
	}

	async begin(params) {
		this.show(await this.request(params));
	}

	async refresh() {
		this.offers ??= (await this.request({ action: 'offers' })).offers ?? [];
		this.show(await cluster({}, this.ctx.signal));
	}

	// showDisconnected explains the state of the job when the console is unreachable.
	showDisconnected() {
		if (this.busy) {
			this.operation.show({
				stage: 'lost',
				title: this.operation.title.textContent,
				text: 'If redis-console was shut down, the operation stopped between two slots. Moved slots stay moved.',
			});
		}
	}

	show(run) {
		const active = ['planning', 'review', 'running'].includes(run.phase);
		this.busy = active;
		if (!active && (!run.phase || !this.may(run.action) || this.operation.check)) {
			if (this.shown && !this.operation.check) {
				this.operation.hide();
			}
			this.shown = false;
			return;
		}
		this.shown = true;
		this.operation.show({
			stage: JSON.stringify([run.action, run.phase, run.stopping, run.plan]),
			title: titleOf(run.action, this.group),
			...this[run.phase](run, totals(run.changes ?? [])),
			messages: run.phase === 'planning' || run.phase === 'review' ? [] : run.told.map(cleanMessage),
			buttons: () => (this.may(run.action) ? this.buttons(run) : []),
		});
	}

	buttons({ phase, stopping, plan }) {
		const act = (action) => () => this.begin({ action, plan });
		switch (phase) {
			case 'planning':
				return [['Cancel', act('stop')]];
			case 'review':
				return [
					['Cancel', act('stop')],
					['Apply', act('accept'), 'primary'],
				];
			case 'running':
				return stopping ? [['Force stop', act('stop'), 'danger']] : [['Stop', act('stop')]];
		}
		return [['Close', act('close')]];
	}

	planning() {
		return { text: 'Checking the cluster …' };
	}

	review({ user, changes, begun }, { slots, keys, moves }) {
		const who = user === this.ctx.app.session.user ? '' : `${user} is reviewing the plan. `;
		const before = begun ? 'The previous step is complete. Next step:' : 'Nothing has been changed yet.';
		const after = `${plural(slots, 'slot')} with ${plural(keys, 'key')} will be moved without downtime.`;
		return {
			text: `${who}${before} ${moves ? after : begun ? '' : 'Planned changes:'}`,
			body: () => plan(changes),
		};
	}

	running(run, { slots, keys, moves }) {
		const text = moves
			? `${count(run.slots)} of ${plural(slots, 'slot')} and ${count(run.keys)} of ${plural(keys, 'key')} have moved.`
			: `${count(run.slots)} of ${plural(slots, 'slot')} have a new owner.`;
		const left = run.leftMs > 0 ? ` About ${timeLeft(run.leftMs)} left.` : '';
		const stopping = this.group.isDurable
			? 'Stopping the current migration.'
			: 'Stopping after the current slot. “Force stop” leaves that slot open until you run “Fix”.';
		return {
			text: run.stopping ? stopping : slots ? text + left : 'In progress.',
			progress: slots ? run.slots / slots : null,
		};
	}

	done(run, all) {
		return { text: run.changes.length ? `Done${progressText(run, all, ': ')}.` : 'There was nothing to do.' };
	}

	stopped(run, all) {
		return {
			text: run.begun
				? `Stopped${progressText(run, all, ': ') || ' in the middle of the plan'}.`
				: 'Stopped: nothing was changed.',
		};
	}

	failed(run, all) {
		return {
			text: run.begun
				? `Failed${progressText(run, all, ' after ')}. Any remaining problems are listed below.`
				: 'The operation is not possible now. Nothing was changed.',
		};
	}
}

// progressText returns the number of slots that a finished job processed, after the given prefix.
const progressText = ({ slots }, { moves }, prefix) =>
	slots ? `${prefix}${plural(slots, 'slot')} ${moves ? 'moved' : 'got a new owner'}` : '';

// cleanMessage removes redis-cli's prefixes from a message and replaces its --cluster fix with the button's name.
const cleanMessage = (text) =>
	text
		.replace(/^(\*+ ?|\[\w+\] |>+ )/gm, '')
		.replace('--cluster fix', '“Fix”')
		.replace(/^./, (first) => first.toUpperCase());

// ranges converts redis-cli's slot list, [0-99],[200], to 0-99, 200.
const ranges = (slots) => slots.replace(/[[\]]/g, '').replaceAll(',', ', ');

// totals returns the number of slots and keys in a plan, and whether the plan migrates any slots.
function totals(changes) {
	const counted = changes.filter(({ counted }) => counted);
	return {
		slots: counted.reduce((all, { count: slots }) => all + slots, 0),
		keys: counted.reduce((all, { keys }) => all + keys, 0),
		moves: changes.some(({ moves }) => moves),
	};
}

// plan renders the slot migrations of a plan as a table and its other steps as a list.
function plan(changes) {
	const moves = changes.filter(({ moves }) => moves);
	const others = changes.filter((change) => !change.moves);
	const list = table(
		[
			{ title: 'From', cell: ({ from }) => from },
			{ title: 'To', cell: ({ to }) => to },
			{ title: 'Count', number: true, cell: (move) => count(move.count) },
			{ title: 'Keys', number: true, cell: ({ keys }) => count(keys) },
			{ title: 'Slots', cell: ({ slots }) => h('span.long', ranges(slots)) },
		],
		{ label: 'Plan' },
	);
	list.show(moves);
	return [
		moves.length > 0 && list.el,
		others.length > 0 &&
			steps(
				others.map(({ from, text, to, slots, count: number }) =>
					[
						from,
						text,
						number ? `${number === 1 ? 'slot' : 'slots'} ${ranges(slots)}` : '',
						number && to ? `→ ${to}` : to,
					]
						.filter(Boolean)
						.join(' '),
				),
			),
	];
}

const masters = (group) => group.servers.filter(({ isMaster, info }) => isMaster && info);
const withSlots = (server) => `${server.shard ?? server.name} · ${plural(server.slotCount, 'slot')}`;

// review asks for the parameters of a plan.
const review = (title, ...body) => dialog(title, body, { action: 'Review plan' });

export async function reshard(manager, group) {
	const all = masters(group);
	const donors = all.filter(({ slotCount }) => slotCount > 0).map((server) => [server.host, withSlots(server)]);
	const chosen = await review(
		'Move slots',
		field('From', {}, select({ name: 'from' }, [['', 'all other masters'], ...donors])),
		serverSelect('To', 'to', all, withSlots),
		field('Number of slots', { name: 'slots', type: 'number', min: 1, max: 16384, value: 100, required: true }),
	);
	if (!chosen) {
		return;
	}
	if (chosen.from === chosen.to) {
		notice('Source and target must be different masters.', 'bad');
		return;
	}
	const sources = chosen.from ? [group.find(chosen.from).id] : ['all'];
	await manager.begin({
		action: 'reshard',
		from: sources,
		to: group.find(chosen.to).id,
		slots: Number(chosen.slots),
	});
}

// add asks for the address of a node or a shard, and for any further fields.
async function add(manager, condition, label, ...fields) {
	const address = field(label, { name: 'node', placeholder: 'host:port', required: true, pattern: '.+:\\d+' });
	const chosen = await review(titleOf('add-node', manager.group), h('p', condition), address, fields);
	if (chosen) {
		await manager.begin({ action: 'add-node', ...chosen });
	}
}

export function addNode(manager, group) {
	const replicaOf = masters(group).map(({ id, name }) => [id, 'replica of ' + name]);
	const role = select({ name: 'master' }, [['', 'master, initially without slots'], ...replicaOf]);
	return add(
		manager,
		'The node must be empty and running with cluster-enabled yes.',
		'Address',
		field('Role', {}, role),
	);
}

export function addShard(manager) {
	const { durableCluster } = manager.ctx.app.session;
	return add(
		manager,
		`The Raft group must be empty and running with raft-cluster ${durableCluster}.`,
		'Any of its nodes',
	);
}

// removableLeaders leaves out the configured shard, through which the console reaches the cluster.
export const removableLeaders = (manager, group) =>
	masters(group).filter(({ shard }) => shard !== manager.ctx.app.session.raft);

export async function removeShard(manager, group) {
	const leaders = removableLeaders(manager, group);
	const chosen = await review(
		'Remove a shard',
		serverSelect('Shard', 'node', leaders, withSlots),
		h('p', 'If the shard has slots, they move to the others first. Afterwards, remove the shard again.'),
	);
	if (chosen) {
		await manager.begin(removal(leaders.find(({ host }) => host === chosen.node)));
	}
}

// removal returns the request for the next step in removing a master or a shard.
const removal = ({ id, slotCount }) =>
	slotCount ? { action: 'rebalance', weights: [id + '=0'] } : { action: 'del-node', node: id };

// fix repairs open and uncovered slots. Reassigning the slots of an unreachable master needs a confirmation.
export async function fix(manager, group) {
	const unreachable = group.servers.filter(({ isDown, isMaster }) => isDown && isMaster);
	if (unreachable.length === 0) {
		await manager.begin({ action: 'fix' });
		return;
	}
	const names = unreachable.map(({ name }) => name).join(', ');
	const confirmed = await dialog(
		'Fix with unreachable masters',
		[
			h(
				'p',
				`${names} ${unreachable.length === 1 ? 'is' : 'are'} not responding. The affected slots will be reassigned, and their keys will be lost.`,
			),
			h('p', 'If possible, restart the master or fail over to a replica instead.'),
		],
		{ action: 'Review plan', danger: true },
	);
	if (confirmed) {
		await manager.begin({ action: 'fix', lost: true });
	}
}

function removalText({ isDown, slotCount }) {
	if (slotCount) {
		return `Its ${plural(slotCount, 'slot')} will move to the other masters first. Afterwards, remove the node again.`;
	}
	return !isDown
		? 'The node will leave the cluster and be emptied.'
		: 'The other nodes will forget this node. Do not restart it, or it will rejoin.';
}

// prerequisite returns what must happen before an unreachable node can be forgotten, or '' if nothing is needed.
function prerequisite(group, server) {
	if (group.replicas(server).some(({ info }) => info)) {
		return 'This node has replicas. Promote one first with “Fail over”.';
	}
	return server.slotCount
		? `This node still owns ${plural(server.slotCount, 'slot')}. Reassign them first with “Fix”.`
		: '';
}

// removeNode removes a node without slots. For a master with slots, it migrates the slots away instead. An unreachable
// node is removed with CLUSTER FORGET.
export async function removeNode(manager, group) {
	const { ctx } = manager;
	const servers = group.servers.filter(({ isConfigured: here }) => !here);
	const plan = h('p');
	const showPlan = (select) => {
		const server = group.find(select.value);
		const first = server.isDown ? prerequisite(group, server) : '';
		select.setCustomValidity(first);
		plan.textContent = first || removalText(server);
	};
	const list = serverSelect(
		'Node',
		'node',
		servers,
		(server) => `${server.name} · ${server.isMaster ? withSlots(server).split(' · ')[1] : 'replica'}`,
		(event) => showPlan(event.target),
	);
	showPlan(list.querySelector('select'));
	const chosen = await review('Remove a node', list, plan);
	const server = chosen && group.find(chosen.node);
	if (!server) {
		return;
	}
	if (!server.isDown) {
		await manager.begin(removal(server));
		return;
	}
	const others = group.servers.filter(({ info }) => info).map(({ host }) => host);
	const commands = steps(others.map((host) => `Run CLUSTER FORGET on ${host}.`));
	if (await confirm(`Forget ${server.name}`, commands, 'Forget')) {
		(await ctx.runEach([['CLUSTER', 'FORGET', server.id]], others)).flat().forEach(replyOf);
		notice(`${server.name} was removed from the cluster.`);
	}
}

const candidates = (group) =>
	group.servers.filter(({ info, isMaster, link }) => info && !isMaster && link !== 'syncing');

export const canFailOver = (group) => candidates(group).length > 0;

// failOver promotes a replica: without data loss if its master is reachable, and with FORCE otherwise.
export async function failOver(manager, group) {
	const { ctx, operation } = manager;
	const isLost = (host) => group.find(host)?.isDown ?? true;
	const rank = (replica) => (isLost(replica.masterHost) ? 0 : 1);
	const replicas = candidates(group).sort((a, b) => rank(a) - rank(b));
	const planFor = ({ name, masterHost }) => {
		const master = group.find(masterHost);
		const slots = plural(master?.slotCount ?? 0, 'slot');
		return !isLost(masterHost)
			? [
					`${master.name} pauses writes until ${name} has caught up.`,
					`${name} takes over its ${slots}, and ${master.name} becomes its replica. No data is lost.`,
				]
			: [
					`${name} takes over the ${slots} of ${masterHost}, which is not responding.`,
					'Writes that were not yet replicated are lost.',
				];
	};
	const describe = (server) => `${nameWithLag(server)} · replica of ${server.masterHost}`;
	const body = selectWithPlan('New master', 'to', replicas, describe, planFor);
	const chosen = await dialog('Fail over', body, { action: 'Fail over' });
	if (!chosen) {
		return;
	}
	if (manager.shown) {
		await manager.begin({ action: 'close' });
	}
	const from = group.find(chosen.to).masterHost;
	await ctx.forNode(chosen.to).run('CLUSTER', 'FAILOVER', ...(isLost(from) ? ['FORCE'] : []));
	const title = `${chosen.to} takes over from ${from}`;
	operation.watch((elapsed) => {
		if (isPromoted(group, chosen.to)) {
			return endFailover(operation, title, group, chosen.to);
		}
		if (elapsed > 15000) {
			return operation.end(title, 'The failover timed out. It requires votes from a majority of the masters.');
		}
		operation.show({ stage: 'fail over', title, text: 'The replica is taking over.' });
		return false;
	});
}
