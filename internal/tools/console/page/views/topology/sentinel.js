// What Sentinels say about the master that they watch.

import { pairs } from '../../api.js';
import { dialog, h, table } from '../../ui.js';
import { address } from './group.js';
import { steps } from './replication.js';

// Sentinels are asked all at once: each has a view of its own.
export class Sentinels {
	constructor(ctx) {
		this.ctx = ctx;
		({ master: this.master, sentinels: this.hosts = [] } = ctx.app.session);
		this.all = []; // {host, flags: what it says about the master, error}
		this.summary = h('p');
		this.table = table(
			[
				{ title: 'Sentinel', cell: ({ host }) => host },
				{ title: 'State', cell: ({ error }) => (error ? 'does not answer' : 'watches') },
				{ title: `What it says about ${this.master}`, cell: describe },
			],
			{ label: 'Sentinels' },
		);
		this.asked = Boolean(this.master && ctx.may('REPLICAOF')); // others may not talk to them
		this.el = h('section.card', { hidden: !this.asked }, h('h2', 'Sentinels'), this.summary, this.table.el);
	}

	async look() {
		if (!this.asked) {
			return;
		}
		const commands = ['MASTER', 'SENTINELS', 'CKQUORUM'].map((name) => ['SENTINEL', name, this.master]);
		const answers = await this.ctx.runEach(commands, this.hosts);
		this.all = this.hosts.map((host, i) => read(host, answers[i]));
		const known = new Set(this.hosts);
		for (const { others = [] } of [...this.all]) {
			for (const other of others.filter(
				({ id, host }) => !known.has(host) && !this.all.some((one) => one.id === id),
			)) {
				known.add(other.host);
				this.all.push(other);
			}
		}
		const first = this.first;
		this.summary.textContent = first
			? `${first.quorum} of ${first.others.length + 1} must agree that the master is down; then most of them choose who replaces it.`
			: '';
		this.table.show(this.all);
	}

	// first is one that answers.
	get first() {
		return this.all.find(({ quorum }) => quorum);
	}

	problems() {
		const { first } = this;
		if (!this.asked) {
			return [];
		}
		if (!first) {
			return [{ bad: true, text: 'No Sentinel answers.', advice: 'Nobody replaces the master if it fails.' }];
		}
		const found = [];
		if (this.all.some(({ flags }) => flags?.includes('o_down'))) {
			found.push({
				bad: true,
				text: 'The Sentinels agree that the master is down.',
				advice: 'They are about to let a replica take over.',
			});
		} else if (this.all.some(({ flags }) => flags?.includes('s_down'))) {
			found.push({
				bad: true,
				text: 'A Sentinel cannot reach the master.',
				advice: `If ${first.quorum} of them say so, a replica takes over.`,
			});
		}
		if (first.refusal) {
			found.push({
				bad: true,
				text: 'The Sentinels could not replace the master now.',
				advice: `Start those that are missing. They say: ${first.refusal}`,
			});
		}
		return found;
	}

	async failOver(work, group) {
		const old = group.servers[0];
		const sure = await dialog(
			'Fail over',
			steps(
				'The Sentinels choose the replica that has most of the data.',
				`It becomes the master in place of ${old.name}, which follows it then. The other replicas follow it, too.`,
				'Sentinels of Vermilion and Valkey 9 let writes wait until that replica has everything, so that none is lost.',
				'Others do not: writes of the last moment can be lost.',
			),
			{ action: 'Fail over' },
		);
		if (!sure) {
			return;
		}
		const { host, address } = this.first;
		await this.ctx.try(async () => {
			const command = ['SENTINEL', 'FAILOVER', this.master];
			const run = async (...more) => (await this.ctx.runAll([[...command, ...more]], { node: host }))[0];
			let reply = await run('COORDINATED');
			if (reply instanceof Error && /unknown|wrong number|syntax|not support/i.test(reply.message)) {
				reply = await run(); // it is older
			}
			if (reply instanceof Error) {
				throw reply;
			}
			const title = `A replica takes over from ${old.name}`;
			let looks = 0; // the first may have begun before the Sentinels did
			work.watch(() => {
				looks += 1;
				const now = group.servers.find((server) => server.isMaster && server.info && server.host !== old.host);
				const ended = looks > 1 && !this.all.some(({ flags }) => flags?.includes('failover_in_progress'));
				if (ended && now) {
					const name = now.host || (this.first?.address ?? now.name); // no replica may have named it yet
					return work.end(title, `Done: ${name} is the master.`);
				}
				if (ended && this.first?.host === host && this.first.address === address) {
					return work.end(title, `${old.name} is still the master: no replica has taken over in time.`);
				}
				work.show({ stage: 'fail over', title, text: 'The Sentinels are at it.' });
				return false;
			});
		});
	}
}

function read(host, replies) {
	if (replies instanceof Error || replies[0] instanceof Error) {
		return { host, error: replies instanceof Error ? replies : replies[0] };
	}
	const master = Object.fromEntries(pairs(replies[0]));
	return {
		host,
		quorum: Number(master.quorum),
		flags: master.flags.split(','),
		address: address(master.ip, master.port),
		refusal: replies[2] instanceof Error ? replies[2].message : '',
		others: replies[1].map((other) => {
			const { ip, port, runid, flags } = Object.fromEntries(pairs(other));
			return { id: runid, host: address(ip, port), error: flags.includes('s_down') };
		}),
	};
}

function describe({ error, flags, address }) {
	if (!flags) {
		return error ? '–' : 'not asked: redis-console was not told of it';
	}
	const state = flags.includes('o_down')
		? 'down, and enough others agree'
		: flags.includes('s_down')
			? 'does not answer me'
			: flags.includes('failover_in_progress')
				? 'is being replaced'
				: 'runs';
	return `${address} ${state}`;
}
