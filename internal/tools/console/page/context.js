// What a view gets to work with. Everything that is begun here ends when the view is left.

import * as api from './api.js';
import { notice } from './ui.js';

export class Context {
	// app has {session, db, rights, go}; path is what follows the view's name in the address.
	constructor(app, path, signal) {
		this.app = app;
		this.path = path;
		this.signal = signal; // aborted when the view is left
		this.onpath = null; // a function that shows another path without mounting the view anew
		this.view = this; // the context of the whole view, see within
		this.node = ''; // the server that runs the commands, see at
		this.consent = undefined; // see asking
		this.keep = 0; // bytes of each string in replies, see keeping
		this.rights = app.rights; // see on
	}

	get db() {
		return this.app.db;
	}

	// may says whether the visitor may run a command, of those that the view names in needs and uses.
	may(name) {
		return this.rights[name] === true;
	}

	// run returns the reply to one command, and throws if it is an error.
	async run(...args) {
		const [reply] = await this.runAll([args]);
		if (reply instanceof api.ReplyError) {
			throw reply;
		}
		return reply;
	}

	// runAll runs commands in one go, on another server of the group if node is given. Errors are among the replies.
	async runAll(commands, { node = this.node } = {}) {
		const { db, keep, signal, consent } = this;
		return (await api.replies(commands, { db, node, keep, signal, consent })).map(api.decode);
	}

	// runEach runs commands on several nodes, and returns for each its replies, or an error if it does not answer.
	runEach(commands, nodes) {
		return api.each(commands, nodes, { db: this.db, signal: this.signal });
	}

	// stream calls take with each message of MONITOR or a SUBSCRIBE.
	stream(command, take, { node } = {}) {
		return api.stream(command, take, { db: this.db, node, signal: this.signal });
	}

	// try runs a function that may fail and tells the visitor if it did. It returns whether all went well.
	async try(action) {
		try {
			await action();
			return !this.signal.aborted;
		} catch (error) {
			if (!this.signal.aborted) {
				notice(error.message, 'bad');
			}
			return false;
		}
	}

	// every runs a function now and then again each so many milliseconds, but not while nobody sees the page.
	async every(period, action) {
		let failed = false;
		while (!this.signal.aborted) {
			if (!document.hidden) {
				try {
					await action();
					failed = false;
				} catch (error) {
					if (!failed && !this.signal.aborted) {
						notice(error.message, 'bad');
					}
					failed = true;
				}
			}
			await this.pause(period);
		}
	}

	// pause waits, or ends at once when the view is left.
	pause(milliseconds) {
		return new Promise((resolve) => {
			const timer = setTimeout(resolve, milliseconds);
			this.signal.addEventListener('abort', () => (clearTimeout(timer), resolve()), { once: true });
		});
	}

	// within is a context for a part of the view, which ends when signal is aborted, or with the view.
	within(signal) {
		const part = new Context(this.app, this.path, AbortSignal.any([this.signal, signal]));
		part.view = this.view;
		part.rights = this.rights;
		return part;
	}

	// at is a context whose commands another server of the group runs.
	at(node) {
		const there = this.within(this.signal);
		there.node = node;
		return there;
	}

	// on is a context for one key: may says what the visitor may do with it.
	async on(key) {
		const { rights } = this.app;
		const possible = Object.keys(rights).filter((name) => rights[name]);
		const part = this.within(this.signal);
		part.rights = await api.rightsOn(key, possible, this.signal);
		return part;
	}

	// asking is a context for one change that takes many commands: the visitor is asked about production once.
	asking() {
		const part = this.within(this.signal);
		part.consent = {};
		return part;
	}

	// keeping is a context that gets a Cut for each string that is longer than so many bytes.
	keeping(bytes) {
		const part = this.within(this.signal);
		part.keep = bytes;
		return part;
	}

	// go shows another place: go('keys', name).
	go(view, ...path) {
		this.app.go(view, ...path);
	}

	// size is how many keys the database has, on all masters together; null if the visitor may not know that.
	async size() {
		const sizes = (await this.masters()).map((node) => this.runAll([['DBSIZE']], { node }));
		const known = (await Promise.all(sizes)).flat().filter((n) => typeof n === 'number');
		return known.length > 0 ? known.reduce((sum, n) => sum + n, 0) : null;
	}

	// masters are the nodes that have the keys: several in a cluster, else one, which is undefined.
	async masters() {
		const [nodes] = await this.runAll([['CLUSTER', 'NODES']]);
		if (typeof nodes !== 'string') {
			return [undefined];
		}
		const all = nodes
			.split('\n')
			.map((line) => line.split(' '))
			.filter((node) => node.length > 8);
		const found = all.filter((node) => node[2].includes('master')).map((node) => node[1].split('@')[0]);
		return found.length > 1 && found.every((host) => !host.startsWith(':')) ? found : [undefined];
	}
}
