// The state of the Sentinels and their view of the master.

import { objectOf } from '../../api.js';
import { dialog, h, table } from '../../ui.js';
import { address } from './group.js';
import { endFailover, steps } from './replication.js';

// Sentinels queries every Sentinel, because their views may differ.
export class Sentinels {
	/** @param {Context} ctx */
	constructor(ctx) {
		this.ctx = ctx;
		this.master = ctx.app.session.master;
		this.hosts = ctx.app.session.sentinels ?? [];
		this.all = []; // {host, flags of the master, error}
		this.summary = h('p');
		this.table = table(
			[
				{ title: 'Sentinel', cell: ({ host }) => host },
				{ title: 'State', cell: ({ error }) => (error ? 'not responding' : 'online') },
				{ title: `View of ${this.master}`, cell: describe },
			],
			{ label: 'Sentinels' },
		);
		this.accessible = Boolean(this.master && ctx.may('REPLICAOF')); // the console denies other users access to Sentinels
		this.el = h('section.card', { hidden: !this.accessible }, h('h2', 'Sentinels'), this.summary, this.table.el);
	}

	async refresh() {
		if (!this.accessible) {
			return;
		}
		const commands = ['MASTER', 'SENTINELS', 'CKQUORUM'].map((name) => ['SENTINEL', name, this.master]);
		const answers = await this.ctx.runEach(commands, this.hosts);
		this.all = this.hosts.map((host, i) => parseReplies(host, answers[i]));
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
			? `${first.quorum} of ${first.others.length + 1} Sentinels must agree that the master is down. A majority must authorize the failover.`
			: '';
		this.table.show(this.all);
	}

	// first is the first Sentinel that responded.
	get first() {
		return this.all.find(({ quorum }) => quorum);
	}

	problems() {
		const { first } = this;
		if (!this.accessible) {
			return [];
		}
		if (!first) {
			return [{ bad: true, text: 'No Sentinel is responding.', advice: 'Automatic failover is unavailable.' }];
		}
		const found = [];
		if (this.all.some(({ flags }) => flags?.includes('o_down'))) {
			found.push({
				bad: true,
				text: 'The Sentinels agree that the master is down.',
				advice: 'A failover is about to start.',
			});
		} else if (this.all.some(({ flags }) => flags?.includes('s_down'))) {
			found.push({
				bad: true,
				text: 'A Sentinel cannot reach the master.',
				advice: `If ${first.quorum} Sentinels agree, a failover starts.`,
			});
		}
		if (first.quorumError) {
			found.push({
				bad: true,
				text: 'Too few Sentinels are available for a failover.',
				advice: `Start the missing Sentinels. SENTINEL CKQUORUM reports: ${first.quorumError}`,
			});
		}
		return found;
	}

	async failOver(operation, group) {
		const old = this.first.address;
		const confirmed = await dialog(
			'Fail over',
			steps(
				'The Sentinels choose the most up-to-date replica.',
				`That replica becomes the master. ${old} and the other replicas then replicate from it.`,
				'Vermilion and Valkey 9 Sentinels pause writes until the replica has caught up, so no data is lost.',
				'With other Sentinels, the most recent writes may be lost.',
			),
			{ action: 'Fail over' },
		);
		if (!confirmed) {
			return;
		}
		await this.refresh();
		if (this.first?.address !== old) {
			throw new Error(`The Sentinels no longer name ${old} as the master, so nothing was changed.`);
		}
		const { host } = this.first;
		const run = (...more) => this.ctx.forNode(host).run('SENTINEL', 'FAILOVER', this.master, ...more);
		const lacksOption = ({ message }) => /unknown|wrong number|syntax|not support/i.test(message);
		await run('COORDINATED').catch((error) => (lacksOption(error) ? run() : Promise.reject(error)));
		const title = `A replica takes over from ${old}`;
		// The Sentinels name the master. Only the one that runs the failover knows that it has failed.
		operation.watch(() => {
			const own = this.all.find((one) => one.host === host && one.flags);
			const sentinel = own ?? this.first;
			if (sentinel && !sentinel.flags.includes('failover_in_progress')) {
				if (sentinel.address !== old) {
					return endFailover(operation, title, group, sentinel.address);
				}
				if (own && !group.find(old)?.masterHost) {
					return operation.end(title, `${old} is still the master: no replica was promoted in time.`);
				}
			}
			operation.show({ stage: 'fail over', title, text: 'Failover in progress.' });
			return false;
		});
	}
}

/**
 * @param {string} host
 * @param {Outcome[]} outcomes
 */
function parseReplies(host, [own, others, quorum]) {
	if (own.error || others.error) {
		return { host, error: own.error ?? others.error };
	}
	const master = objectOf(own.reply);
	return {
		host,
		quorum: Number(master.quorum),
		flags: master.flags.split(','),
		address: address(master.ip, master.port),
		quorumError: quorum.error?.message,
		others: others.reply.map((other) => {
			const { ip, port, runid, flags } = objectOf(other);
			return { id: runid, host: address(ip, port), error: flags.includes('s_down') };
		}),
	};
}

function describe({ error, flags, address }) {
	if (!flags) {
		return error ? '–' : 'not queried (not in the sentinel:// URI)';
	}
	const state = flags.includes('o_down')
		? 'is objectively down (quorum reached)'
		: flags.includes('s_down')
			? 'is subjectively down'
			: flags.includes('failover_in_progress')
				? 'is being failed over'
				: 'is online';
	return `${address} ${state}`;
}
