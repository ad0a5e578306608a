// The health of the whole deployment, which Overview and Topology both show.

import { health, serverFindings } from '../health.js';
import { Group } from './group.js';
import { problems } from './problems.js';
import { RaftGroup } from './raft-group.js';
import { Sentinels } from './sentinel.js';
import { DurableCluster } from './shards.js';

const noPassword = {
	note: true,
	text: 'No password is required.',
	advice: 'Every client has the same permissions as you. Set requirepass, or create ACL users.',
};

// newGroup returns the Group for the session's server.
/** @param {Context} ctx */
export function newGroup(ctx) {
	const { raft, durableCluster } = ctx.app.session;
	return durableCluster
		? new DurableCluster(ctx)
		: raft && ctx.may('RAFT STATUS')
			? new RaftGroup(ctx)
			: new Group(ctx);
}

// Deployment is the servers and Sentinels. el lists their problems.
export class Deployment {
	#list = health();
	#before = new Map(); // the previous INFO of each server
	el = this.#list.el;

	/** @param {Context} ctx */
	constructor(ctx) {
		this.session = ctx.app.session;
		this.group = newGroup(ctx);
		this.sentinels = new Sentinels(ctx);
	}

	// refresh queries the deployment. If changing is set, a cluster job is running.
	async refresh(changing = false) {
		const { group, sentinels, session } = this;
		try {
			await Promise.all([group.refresh(), sentinels.refresh()]);
		} catch (error) {
			const advice = error.status === 0 ? 'Restart redis-console, or check the network.' : '';
			const text = `${advice ? 'redis-console' : session.server} is not responding.`;
			this.#list.show([
				{ bad: true, text: error.status === undefined ? 'The health is unknown.' : text, advice },
			]);
			throw error;
		}
		const found = [...sentinels.problems(), ...problems(group, changing), ...this.#ofServers()];
		const rank = ({ bad, note }) => (bad ? 0 : note ? 2 : 1);
		this.#list.show([...found, ...(session.open ? [noPassword] : [])].sort((a, b) => rank(a) - rank(b)));
		this.#before = new Map(group.servers.map(({ name, info }) => [name, info]));
	}

	// ofServers returns the findings about single servers. One that several servers share is listed once.
	#ofServers() {
		const { servers } = this.group;
		const knowsRaft = this.group.isDurable || this.group instanceof RaftGroup;
		const found = servers.flatMap(({ name, info }) =>
			(info ? serverFindings(info, this.#before.get(name), knowsRaft) : []).map((item) => ({ ...item, name })),
		);
		return [...Map.groupBy(found, ({ text }) => text).values()].map((alike) => {
			const where = alike.length === servers.length ? 'All nodes' : alike.map(({ name }) => name).join(', ');
			return { ...alike[0], text: (servers.length > 1 ? where + ': ' : '') + alike[0].text };
		});
	}
}
