// Context is a view's access to the server. Everything started through it is canceled when the user leaves the view.

import * as api from './api.js';
import { repeat, Status } from './refresh.js';

export class Context {
	// path holds the URL segments after the view's name.
	/**
	 * @param {App} app
	 * @param {Key[]} path
	 */
	constructor(app, path) {
		const controller = new AbortController();
		this.app = app;
		this.path = path;
		this.signal = controller.signal;
		this.cancel = () => controller.abort(); // called when the user leaves the view
		this.status = new Status(); // see withStatus
		this.onpath = null; // set by a view that handles path changes without being mounted again
		this.view = this; // the root context of the view; see child
		this.node = ''; // the node that runs commands; see forNode
		this.consent = undefined; // see withConsent
		this.keep = 0; // see withTruncation
		this.permissions = app.permissions; // see forKey
		this.type = ''; // likewise
	}

	get db() {
		return this.app.db;
	}

	// may reports whether the user may run a command that the view lists in needs or uses.
	may(name) {
		return this.permissions[name] === true;
	}

	// run returns the reply to one command. It throws an error reply.
	async run(...args) {
		return (await this.runAll([args]))[0];
	}

	// runAll pipelines commands, and throws the first error reply.
	async runAll(commands) {
		return (await this.settle(commands)).map(api.replyOf);
	}

	// runOptional is like runAll, but returns undefined for a command that the server lacks or denies to the user.
	async runOptional(commands) {
		return (await this.settle(commands)).map((one) => (one.error?.isUnavailable ? undefined : api.replyOf(one)));
	}

	// settle pipelines commands and returns their outcomes.
	/** @returns {Promise<Outcome[]>} */
	async settle(commands) {
		return commands.length > 0 ? (await api.pipeline(commands, this)).map(api.settle) : [];
	}

	// runEach is like settle for several nodes. It returns the outcomes of each.
	runEach(commands, nodes) {
		return api.each(commands, nodes, { db: this.db, signal: this.signal, consent: this.consent });
	}

	// every runs action now, and again period milliseconds after each run or when refreshNow is called. period may be
	// a function. Runs wait while the page is hidden or the user selects text. The status line reports on them.
	every(period, action) {
		repeat(this, action, period.call ? period : () => period);
	}

	// load is like every, but runs action only until it has succeeded.
	load(action) {
		repeat(this, action);
	}

	// sleep waits, but returns early when the context is canceled.
	/** @returns {Promise<void>} */
	sleep(milliseconds) {
		return new Promise((resolve) => {
			const end = () => {
				this.signal.removeEventListener('abort', end);
				resolve();
			};
			setTimeout(end, milliseconds);
			this.signal.addEventListener('abort', end);
		});
	}

	/**
	 * @param {Partial<Context>} changes
	 * @returns {Context}
	 */
	#with(changes) {
		return Object.assign(new Context(this.app, this.path), this, changes);
	}

	// child returns a context that can be canceled on its own.
	child() {
		const controller = new AbortController();
		return this.#with({
			signal: AbortSignal.any([this.signal, controller.signal]),
			cancel: () => controller.abort(),
		});
	}

	// withStatus returns the context for a panel that has a status line of its own.
	withStatus() {
		return this.#with({ status: new Status() });
	}

	// forNode returns a context that runs its commands on another node.
	forNode(node) {
		return this.#with({ node });
	}

	// forKey returns a context whose may method reports the permissions for one key, which has the given type.
	async forKey(key, type) {
		const { permissions } = this.app;
		const allowed = Object.keys(permissions).filter((name) => permissions[name]);
		return this.#with({ type, permissions: await api.permissionsForKey(key, allowed, this.signal) });
	}

	// withConsent returns a context for a change of many commands, which asks for production confirmation only once.
	withConsent() {
		return this.#with({ consent: {} });
	}

	// withTruncation returns a context that receives strings longer than the given size as Truncated.
	withTruncation(bytes) {
		return this.#with({ keep: bytes });
	}

	// go navigates to a view: go('keys', name).
	go(view, ...path) {
		this.app.go(view, ...path);
	}

	// keyCount returns the number of keys in the database across all masters, or null if DBSIZE is denied.
	async keyCount() {
		const sizes = (await this.masters()).map((node) => this.forNode(node).runOptional([['DBSIZE']]));
		const known = (await Promise.all(sizes)).flat().filter((n) => typeof n === 'number');
		return known.length > 0 ? known.reduce((sum, n) => sum + n, 0) : null;
	}

	// masters returns the addresses of a cluster's masters, or [undefined] for the configured server alone. In a durable
	// cluster, undefined stands for the configured shard, so that it causes an error if it has no leader.
	async masters() {
		const [nodes] = await this.runOptional([['CLUSTER', 'NODES']]);
		if (!nodes) {
			return [undefined];
		}
		const all = nodes
			.split('\n')
			.map((line) => line.split(' '))
			.filter((node) => node.length > 8);
		const masters = all.filter((node) => node[2].includes('master'));
		const hostOf = (node) => node[1].split('@')[0];
		if (this.app.session.durableCluster) {
			const [id, , , masterID] = nodes.match(/^.* myself,.*$/m)[0].split(' ');
			return [undefined, ...masters.filter((node) => node[0] !== id && node[0] !== masterID).map(hostOf)];
		}
		const found = masters.map(hostOf);
		const isAlone = masters.every((node) => node[2].includes('myself'));
		return isAlone || found.some((host) => host.startsWith(':')) ? [undefined] : found;
	}
}
