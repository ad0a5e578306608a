// The cluster's atomic slot migrations, started by any client: their progress and recent failures.

import { objectOf } from '../../api.js';
import { bytes, count, duration, h, table } from '../../ui.js';

// Valkey has the first command, Redis the second, and Vermilion both.
export const statusCommands = ['CLUSTER GETSLOTMIGRATIONS', 'CLUSTER MIGRATION STATUS'];

const failureAge = 10 * 60 * 1000; // failures are shown for this many milliseconds
const finished = ['success', 'completed', 'cancelled', 'canceled'];

// Migrations is the card that lists migrations. It is hidden while there are none.
export class Migrations {
	/** @param {Context} ctx */
	constructor(ctx, group) {
		this.ctx = ctx;
		this.group = group;
		this.rows = [];
		const name = (id) => group.servers.find((server) => server.id === id)?.name ?? id.slice(0, 8);
		const title = 'Slot migrations';
		this.list = table(
			[
				{ title: 'Slots', cell: ({ slots }) => h('span.long', slots.replaceAll(' ', ', ')) },
				{ title: 'From', cell: ({ source }) => name(source) },
				{ title: 'To', cell: ({ target }) => name(target) },
				{ title: 'State', cell: ({ state, error }) => (error ? `${state}: ${error}` : state) },
				{ title: 'Keys', number: true, cell: keys },
				{ title: 'Sent', number: true, cell: ({ sent }) => (sent >= 0 ? bytes(sent) : '') },
				{ title: 'Time left', number: true, cell: ({ left }) => (left > 0 ? timeLeft(left) : '') },
			],
			{ label: title },
		);
		this.el = h('section.card.migrations', { hidden: true }, h('h2', title), this.list.el);
	}

	// refresh queries the masters that responded to the group's last refresh.
	async refresh() {
		const name = statusCommands.find((command) => this.ctx.may(command));
		if (!name) {
			return;
		}
		const command = name === statusCommands[0] ? name : name + ' ALL';
		const masters = this.group.servers.filter(({ isMaster, info }) => isMaster && info);
		const replies = await this.ctx.runEach(
			[command.split(' ')],
			masters.map(({ host }) => host),
		);
		// Source and target list a migration under the same ID. Prefer the source, which reports more details.
		const all = new Map();
		masters.forEach((master, i) => {
			for (const entry of replies[i][0].reply ?? []) {
				const migration = parseEntry(entry, master.info.server_time_usec / 1000);
				if (migration.source === master.id || !all.has(migration.id)) {
					all.set(migration.id, migration);
				}
			}
		});
		this.rows = [...all.values()].filter(
			({ state, age }) => !finished.includes(state) && !(state === 'failed' && age > failureAge),
		);
	}

	show() {
		this.el.hidden = this.rows.length === 0;
		this.list.show(this.rows);
	}
}

// parseEntry parses an entry of either command. now is the node's time. Counters that only Vermilion reports may be
// undefined.
function parseEntry(entry, now) {
	const fields = objectOf(entry);
	return {
		id: fields.name ?? fields.id,
		slots: fields.slot_ranges ?? fields.slots,
		source: fields.source_node ?? fields.source ?? '',
		target: fields.target_node ?? fields.dest ?? '',
		state: fields.state,
		error: fields.message ?? fields.last_error,
		age: now - (fields.last_update_time * 1000 || fields.end_time || now),
		keysTotal: fields.keys_total,
		keysSent: fields.keys_sent,
		sent: fields.bytes_sent,
		left: fields.time_left_ms,
	};
}

const keys = ({ keysSent, keysTotal }) =>
	keysTotal >= 0 ? `${count(keysSent)} of ${count(Math.max(keysSent, keysTotal))}` : '';

// timeLeft formats an estimate in milliseconds, rounded up to seconds.
export const timeLeft = (ms) => duration(Math.ceil(ms / 1000));
