// Changing a cluster. The console does it as redis-cli --cluster would: this shows its plan, and how far it is.

import { cluster } from '../../api.js';
import { count, dialog, field, h, notice, plural, table } from '../../ui.js';
import { timeLeft } from './migrations.js';
import { behindText, choose, steps } from './replication.js';

const titles = {
	rebalance: 'Rebalance',
	reshard: 'Move slots',
	fix: 'Fix',
	'add-node': 'Add a node',
	'del-node': 'Remove a node',
};

// Manager begins runs of the cluster manager and shows the present one, also that of another visitor.
export class Manager {
	constructor(ctx, work, group) {
		this.ctx = ctx;
		this.group = group;
		this.work = work;
		this.offers = [];
		this.busy = false; // something is being planned or done
		this.shown = false;
	}

	async learn() {
		({ offers: this.offers } = await this.ask({ action: 'offers' }));
	}

	may(action) {
		return this.offers.includes(action);
	}

	// ask is a request about a node that lives, which may not be the one that the console was started with.
	ask(asked) {
		return cluster({ member: this.group.member, ...asked }, this.ctx.signal);
	}

	begin(asked) {
		return this.ctx.try(async () => this.show(await this.ask(asked)));
	}

	async look() {
		this.show(await cluster({}, this.ctx.signal));
	}

	// lose tells what becomes of the work when the console itself does not answer.
	lose() {
		if (this.busy) {
			this.work.show({
				stage: 'lost',
				title: this.work.title.textContent,
				text: 'A console that is stopped ends this between two slots. What has moved stays where it is.',
			});
		}
	}

	show(run) {
		const active = ['planning', 'review', 'running'].includes(run.phase);
		this.busy = active;
		if (!active && (!run.phase || !this.may(run.action) || this.work.check)) {
			if (this.shown && !this.work.check) {
				this.work.hide();
			}
			this.shown = false;
			return;
		}
		this.shown = true;
		this.work.show({
			stage: JSON.stringify([run.action, run.phase, run.stopping, run.plan]),
			title: titles[run.action],
			...this[run.phase](run, sum(run.changes ?? [])),
			told: run.phase === 'planning' || run.phase === 'review' ? [] : run.told.map(plain),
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
					['Do it', act('accept'), '.primary'],
				];
			case 'running':
				return stopping ? [['Stop at once', act('stop'), '.danger']] : [['Stop', act('stop')]];
		}
		return [['Close', act('close')]];
	}

	planning() {
		return { text: 'Looking at the cluster …' };
	}

	review({ user, changes, begun }, { slots, keys, moves }) {
		const who = user === this.ctx.app.session.user ? '' : `${user} is looking at the plan. `;
		const before = begun ? 'A part is done. This is the next one:' : 'Nothing has been changed yet.';
		const after = `${plural(slots, 'slot')} with ${plural(keys, 'key')} would move, while clients go on.`;
		return {
			text: `${who}${before} ${moves ? after : begun ? '' : 'This would happen:'}`,
			body: () => plan(changes),
		};
	}

	running(run, { slots, keys, moves }) {
		const text = moves
			? `${count(run.slots)} of ${plural(slots, 'slot')} and ${count(run.keys)} of ${plural(keys, 'key')} have moved.`
			: `${count(run.slots)} of ${plural(slots, 'slot')} have a new owner.`;
		const left = run.leftMs > 0 ? ` About ${timeLeft(run.leftMs)} left.` : '';
		return {
			text: run.stopping
				? 'It ends when the present slot is done. Stopped at once, that slot stays between two masters until you fix it.'
				: slots
					? text + left
					: 'It is being done.',
			progress: slots ? run.slots / slots : null,
		};
	}

	done(run, all) {
		return { text: run.changes.length ? `Done${far(run, all, ': ')}.` : 'There was nothing to do.' };
	}

	stopped(run, all) {
		return {
			text: run.begun
				? `Stopped${far(run, all, ': ') || ' in the middle of the plan'}.`
				: 'Stopped: nothing was changed.',
		};
	}

	failed(run, all) {
		return {
			text: run.begun
				? `It has failed${far(run, all, ' after ')}. What is left to do, if anything, stands below.`
				: 'It is not possible now. Nothing was changed.',
		};
	}
}

// far tells behind a word how far a run has come that has ended.
const far = ({ slots }, { moves }, word) =>
	slots ? `${word}${plural(slots, 'slot')} ${moves ? 'moved' : 'got a new owner'}` : '';

// plain is a message as a sentence, without the signs that redis-cli sets before it, and with our name for its command.
const plain = (text) =>
	text
		.replace(/^(\*+ ?|\[\w+\] |>+ )/gm, '')
		.replace('--cluster fix', '“Fix”')
		.replace(/^./, (first) => first.toUpperCase());

// ranges is a list of slots as redis-cli writes it, [0-99],[200], for people.
const ranges = (slots) => slots.replace(/[[\]]/g, '').replaceAll(',', ', ');

// sum tells how many slots get another owner, with how many keys, and whether any of them move.
function sum(changes) {
	const counted = changes.filter(({ counted }) => counted);
	return {
		slots: counted.reduce((all, { count: slots }) => all + slots, 0),
		keys: counted.reduce((all, { keys }) => all + keys, 0),
		moves: changes.some(({ moves }) => moves),
	};
}

// plan shows who gives what to whom, and what else happens.
function plan(changes) {
	const moves = changes.filter(({ moves }) => moves);
	const others = changes.filter((change) => !change.moves);
	const list = table(
		[
			{ title: 'From', cell: ({ from }) => from },
			{ title: 'To', cell: ({ to }) => to },
			{ title: 'Number', number: true, cell: (move) => count(move.count) },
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
const withSlots = (server) => `${server.name} · ${plural(server.slotCount, 'slot')}`;

export async function reshard(manager, group) {
	const all = masters(group);
	const givers = all.filter(({ slotCount }) => slotCount > 0);
	const from = h('select', { name: 'from' }, h('option', { value: '' }, 'all other masters'));
	from.append(...givers.map((server) => h('option', { value: server.host }, withSlots(server))));
	const chosen = await dialog(
		'Move slots',
		[
			field('From', {}, from),
			choose('To', 'to', all, withSlots),
			field('Number of slots', { name: 'slots', type: 'number', min: 1, max: 16384, value: 100, required: true }),
		],
		{ action: 'Show the plan' },
	);
	if (!chosen) {
		return;
	}
	if (chosen.from === chosen.to) {
		notice('A master cannot give slots to itself.', 'bad');
		return;
	}
	const sources = chosen.from ? [group.find(chosen.from).id] : ['all'];
	manager.begin({ action: 'reshard', from: sources, to: group.find(chosen.to).id, slots: Number(chosen.slots) });
}

export async function addNode(manager, group) {
	const role = h('select', { name: 'master' }, h('option', { value: '' }, 'a master, without slots at first'));
	role.append(...masters(group).map((server) => h('option', { value: server.id }, 'a replica of ' + server.name)));
	const chosen = await dialog(
		'Add a node',
		[
			h('p', 'It must run with cluster-enabled and be empty.'),
			field('Address', { name: 'node', placeholder: 'host:port', required: true, pattern: '.+:\\d+' }),
			field('It becomes', {}, role),
		],
		{ action: 'Show the plan' },
	);
	if (chosen) {
		manager.begin({ action: 'add-node', ...chosen });
	}
}

// fix mends what was broken off. Slots of a master that does not answer are only given away if the visitor insists.
export async function fix(manager, group) {
	const lost = group.servers.filter(({ info, isMaster }) => !info && isMaster);
	if (lost.length === 0) {
		manager.begin({ action: 'fix' });
		return;
	}
	const names = lost.map(({ name }) => name).join(', ');
	const sure = await dialog(
		'Fix without masters that do not answer',
		[
			h(
				'p',
				`${names} ${lost.length === 1 ? 'does' : 'do'} not answer. Slots of such masters would go to others, without their keys.`,
			),
			h('p', 'If a replica lives, let it take over instead; if the master can be started, start it.'),
		],
		{ action: 'Show the plan', danger: true },
	);
	if (sure) {
		manager.begin({ action: 'fix', lost: true });
	}
}

function removal({ info, slotCount }) {
	if (slotCount) {
		return `Its ${plural(slotCount, 'slot')} move to the other masters. Then remove it here.`;
	}
	return info
		? 'It leaves the cluster and is empty afterwards.'
		: 'The others forget it. It must not come back: it would join again.';
}

// toDoFirst says what has to be done before a server that does not answer can be forgotten: its slots need an owner.
function toDoFirst(group, server) {
	if (group.replicas(server).some(({ info }) => info)) {
		return 'Replicas follow it: let one take over first, with “Fail over”.';
	}
	return server.slotCount
		? `Nobody else has its ${plural(server.slotCount, 'slot')}: “Fix” gives them to others first.`
		: '';
}

// removeNode removes a node that has no slots. Of a master that has some it moves them away first, and one that does
// not answer is only forgotten by the others.
export async function removeNode(manager, group) {
	const { ctx } = manager;
	const servers = group.servers.filter(({ here }) => !here);
	const plan = h('p');
	const tell = (select) => {
		const server = group.find(select.value);
		const first = server.info ? '' : toDoFirst(group, server);
		select.setCustomValidity(first);
		plan.textContent = first || removal(server);
	};
	const list = choose(
		'Node',
		'node',
		servers,
		(server) => `${server.name} · ${server.isMaster ? withSlots(server).split(' · ')[1] : 'replica'}`,
		(event) => tell(event.target),
	);
	tell(list.querySelector('select'));
	const chosen = await dialog('Remove a node', [list, plan], { action: 'Show the plan' });
	const server = chosen && group.find(chosen.node);
	if (!server) {
		return;
	}
	if (server.info) {
		manager.begin(
			server.slotCount
				? { action: 'rebalance', weights: [server.id + '=0'] }
				: { action: 'del-node', node: server.id },
		);
		return;
	}
	const others = group.servers.filter(({ info }) => info).map(({ host }) => host);
	const sure = await dialog(`Forget ${server.name}`, steps(others.map((host) => `${host} forgets it.`)), {
		action: 'Forget',
		danger: true,
	});
	if (sure) {
		await ctx.try(async () => {
			const replies = await ctx.runEach([['CLUSTER', 'FORGET', server.id]], others);
			const refused = replies.flat().find((reply) => reply instanceof Error);
			if (refused) {
				throw refused;
			}
			notice(`${server.name} is forgotten.`);
		});
	}
}

const candidates = (group) =>
	group.servers.filter(({ info, isMaster, link }) => info && !isMaster && link !== 'syncing');

export const canFailOver = (group) => candidates(group).length > 0;

// failOver lets a replica take the place of its master: at once without loss if that lives, by force if it does not.
export async function failOver(manager, group) {
	const { ctx, work } = manager;
	const replicas = candidates(group).sort(
		(a, b) => Boolean(group.find(a.follows)?.info) - Boolean(group.find(b.follows)?.info),
	);
	const plan = h('div');
	const tell = (host) => {
		const replica = group.find(host);
		const master = group.find(replica.follows);
		const slots = plural(master?.slotCount ?? 0, 'slot');
		plan.replaceChildren(
			steps(
				master?.info
					? [
							`${master.name} lets clients wait with writes until ${replica.name} has everything.`,
							`${replica.name} takes over its ${slots}, and ${master.name} follows it. Nothing is lost.`,
						]
					: [
							`${replica.name} takes over the ${slots} of ${replica.follows}, which does not answer.`,
							'Writes that it had not sent yet are lost.',
						],
			),
		);
	};
	tell(replicas[0].host);
	const describe = (server) => `${behindText(server)} · follows ${server.follows}`;
	const chosen = await dialog(
		'Fail over',
		[choose('New master', 'to', replicas, describe, (event) => tell(event.target.value)), plan],
		{ action: 'Fail over' },
	);
	if (!chosen) {
		return;
	}
	if (manager.shown) {
		await manager.begin({ action: 'close' });
	}
	const from = group.find(chosen.to).follows;
	const force = group.find(from)?.info ? [] : ['FORCE'];
	await ctx.try(async () => {
		const [reply] = await ctx.runAll([['CLUSTER', 'FAILOVER', ...force]], { node: chosen.to });
		if (reply instanceof Error) {
			throw reply;
		}
		const title = `${chosen.to} takes over from ${from}`;
		const begun = Date.now();
		work.watch(() => {
			if (group.find(chosen.to)?.isMaster) {
				return work.end(title, `Done: ${chosen.to} is the master.`);
			}
			if (Date.now() - begun > 15000) {
				return work.end(title, 'The other masters have not agreed to it: most of them must be there.');
			}
			work.show({ stage: 'fail over', title, text: 'The replica is taking over.' });
			return false;
		});
	});
}
