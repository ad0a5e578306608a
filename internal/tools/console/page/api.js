// Requests to redis-console, and replies of the server as values of JavaScript. internal/tools/console/doc.go has the
// protocol.

import { dialog, h } from './ui.js';

let token = '';

// Bytes is a string of the server that is not UTF-8. Commands take it as an argument.
export class Bytes {
	constructor(data) {
		this.data = data;
	}

	// toString escapes what cannot be shown, as redis-cli does.
	toString() {
		let text = '';
		for (const byte of this.data) {
			const plain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c;
			text += plain ? String.fromCharCode(byte) : '\\x' + byte.toString(16).padStart(2, '0');
		}
		return text;
	}

	// parse reads what toString has written.
	static parse(text) {
		const parts = text.split(/\\x([0-9a-f]{2})/i); // every second one is a byte
		const encoder = new TextEncoder();
		return new Bytes(
			Uint8Array.from(parts.flatMap((part, i) => (i % 2 ? parseInt(part, 16) : [...encoder.encode(part)]))),
		);
	}

	toJSON() {
		let text = '';
		for (const byte of this.data) {
			text += String.fromCharCode(byte);
		}
		return { bytes: btoa(text) };
	}
}

// Cut is a string of which only the beginning was read, since it is long. No command takes it as an argument.
export class Cut {
	constructor(begin, length) {
		this.begin = begin;
		this.length = length; // in bytes, of the whole
	}

	toString() {
		return this.begin + '…';
	}
}

// What cannot be seen in a text, or takes the place of something else: control characters, spaces of all kinds but the
// usual one, marks of direction, and what has no width. A backslash counts only where it would look like an escape.
const invisible = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800]|(?! )\p{Zs}|\\(?=[xu])|^ | $|(?<= ) /gu;

// nameOf is the name of a key as the page shows it: different names never look the same.
export const nameOf = (key) =>
	typeof key === 'string'
		? key.replace(invisible, (char) => {
				const hex = char.codePointAt(0).toString(16);
				return char < '\x80' ? '\\x' + hex.padStart(2, '0') : `\\u{${hex}}`;
			})
		: String(key);

// ReplyError is an error that the server replied.
export class ReplyError extends Error {
	get code() {
		return this.message.split(' ', 1)[0];
	}
}

// RequestError says that a request was refused, or that the console or the server could not be reached.
export class RequestError extends Error {
	constructor(message, status) {
		super(message);
		this.status = status;
	}
}

// decode turns a reply into a value: a map into a Map, a set into an array, a double into a number, an error into a
// ReplyError, and texts of all kinds into strings.
export function decode(reply) {
	if (reply === null || typeof reply !== 'object') {
		return reply;
	}
	if (Array.isArray(reply)) {
		return reply.map(decode);
	}
	const [[kind, value]] = Object.entries(reply);
	switch (kind) {
		case 'bytes':
			return new Bytes(Uint8Array.from(atob(value), (c) => c.charCodeAt(0)));
		case 'cut':
			return new Cut(decode(value[0]), value[1]);
		case 'error':
			return new ReplyError(value);
		case 'integer':
		case 'number':
			return BigInt(value);
		case 'double':
			return Number(value.replace('inf', 'Infinity'));
		case 'map': {
			const map = new Map();
			for (let i = 0; i < value.length; i += 2) {
				map.set(decode(value[i]), decode(value[i + 1]));
			}
			return map;
		}
		case 'set':
		case 'push':
			return value.map(decode);
	}
	return value;
}

// pairs are the keys and values of a reply that is a map, or an array of pairs, or, as before Redis 6, of both in turn.
export function pairs(reply) {
	if (reply instanceof Map) {
		return [...reply];
	}
	if (Array.isArray(reply[0])) {
		return reply;
	}
	const all = [];
	for (let i = 0; i < reply.length; i += 2) {
		all.push([reply[i], reply[i + 1]]);
	}
	return all;
}

async function request(path, body, signal) {
	const session = token;
	let response;
	try {
		response = await fetch('api/' + path, {
			method: 'POST',
			headers: { 'Content-Type': 'application/json', 'X-Console-Token': token },
			body: body instanceof Blob ? body : JSON.stringify(body),
			signal,
		});
	} catch (error) {
		throw error.name === 'AbortError' ? error : new RequestError('redis-console cannot be reached.', 0);
	}
	if (!response.ok) {
		const { error } = await response.json().catch(() => ({ error: response.statusText }));
		if (response.status === 401 && path !== 'login' && path !== 'session' && session === token) {
			dispatchEvent(new Event('sessionend'));
		}
		throw new RequestError(error, response.status);
	}
	return response;
}

// confirmed runs what may change something: of a server that is marked as production the console wants to know whether
// the visitor is sure. consent is an object that remembers the answer for all that is done with it.
async function confirmed(run, consent = {}) {
	const answer = await run(consent.given);
	if (!answer.ask) {
		return answer;
	}
	const question = h('pre', { tabindex: 0 }, answer.ask);
	consent.given = Boolean(await dialog('Change production?', question, { action: 'Change it', danger: true }));
	if (!consent.given) {
		throw new Error('Nothing was changed.');
	}
	return run(true);
}

const send = (path, body, signal, consent) =>
	confirmed(async (sure) => (await request(path, { ...body, sure }, signal)).json(), consent);

// servers are those that the console shows: {name, group, color, production, path}.
export const servers = async () => (await request('servers', {})).json();

// setReading lets the session change nothing any more, or again.
export const setReading = (on) => request('reading', { on });

// enter returns who is logged in: {user, server, db, rights}. rights says which of the commands that visitor may run.
async function enter(path, commands, who) {
	const session = await (await request(path, { commands, ...who })).json();
	token = session.token;
	return { ...session, rights: named(commands, session) };
}

const named = (commands, { may }) => Object.fromEntries(commands.map((name, i) => [name, may[i]]));

// rightsOn says which of some commands the visitor may run on a key.
export const rightsOn = async (key, commands, signal) =>
	named(commands, await (await request('rights', { commands, key: args([key])[0] }, signal)).json());

// session goes on with the session that there is. Without one it begins one if the server wants no password; that is a
// RequestError of status 401 if it does, or if begin is false.
export const session = (commands, begin) => enter('session', commands, { begin });

export const login = (commands, user, password) => enter('login', commands, { user, password });

export const logout = () => request('logout', {});

// args are the arguments of a command as a request has them.
const args = (command) =>
	command.map((arg) => {
		if (arg instanceof Cut) {
			throw new Error(
				`Only the beginning was read: with ${arg.length.toLocaleString('en')} bytes it is too long here.`,
			);
		}
		return arg instanceof Bytes ? arg : String(arg);
	});

// replies runs commands in one go and returns their replies as they came, for decode or to show their types. keep is how
// many bytes of each string are wanted, 0 for all.
export async function replies(commands, { db = 0, node = '', keep = 0, signal, consent } = {}) {
	return (await send('command', { db, node, keep, commands: commands.map(args) }, signal, consent)).replies;
}

// scan looks at some of a server's keys: see internal/tools/console/scan.go.
export const scan = async (asked, signal) => (await request('scan', asked, signal)).json();

// decoded is what a value is that a program has packed: {steps: ['gzip', 'msgpack'], text}.
export const decoded = async (value, signal) => (await request('decode', { value: args([value])[0] }, signal)).json();

// exported are the commands that make keys again, a line for each.
export const exported = async (keys, { db, node, signal }) =>
	(await request('export', { db, node, keys: args(keys) }, signal)).text();

// load runs the commands of a file that was exported. It returns {keys, skipped, errors}.
export const load = (file, replace, { db, signal }) =>
	confirmed(async (sure) => {
		const how = new URLSearchParams({ db, replace: replace ? 1 : '', sure: sure ? 1 : '' });
		return (await request('import?' + how, file, signal)).json();
	});

// runIf runs commands if others still have the replies that were seen: [[command, reply], ...]. It returns {replies},
// or {now} with what those reply by now, or {unsure} with the reason why that cannot be found out.
export async function runIf(commands, { key, seen }, { db, node, signal }) {
	const looks = seen.map(([command, reply]) => ({
		command: args(command),
		reply: [reply].flat(Infinity).map((value) => (value === null ? null : args([value])[0])),
	}));
	const body = { db, node, commands: commands.map(args), if: { key, seen: looks } };
	const { replies, now, unsure } = await send('command', body, signal);
	return { replies: replies?.map(decode), now: now?.map(decode), unsure };
}

// each runs commands on several nodes at once. A node is its replies, or a RequestError if it does not answer.
export async function each(commands, nodes, { db = 0, signal } = {}) {
	const answer = await send('each', { db, nodes, commands: commands.map(args) }, signal);
	return answer.nodes.map(({ replies, error }) => (replies ? replies.map(decode) : new RequestError(error, 502)));
}

// cluster asks for the work on the cluster, or changes it: see clusterRequest in internal/tools/console/cluster.go.
export const cluster = (asked = {}, signal) => send('cluster', asked, signal);

// lines calls take with each line of JSON that answers a request, until it ends or signal is aborted.
async function lines(path, body, take, signal) {
	const response = await request(path, body, signal);
	const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
	let rest = '';
	for (;;) {
		const { value, done } = await reader.read();
		if (done) {
			return;
		}
		const lines = (rest + value).split('\n');
		rest = lines.pop();
		for (const line of lines) {
			if (line) {
				take(JSON.parse(line));
			}
		}
	}
}

// stream calls take with each message of MONITOR or a SUBSCRIBE, until signal is aborted or the server ends it.
export const stream = (command, take, { db = 0, node = '', signal } = {}) =>
	lines('stream', { db, node, command }, (message) => take(decode(message)), signal);

// runLine runs {id, db, line, sure} in a command line and calls take with each output.
export const runLine = (line, take, signal) => lines('line', line, take, signal);

// complete tells what may follow {db, line, tab}.
export const complete = async (line, signal) => (await request('complete', line, signal)).json();

// parameters are those of redis.conf that are known: {names, default, values, meaning, group, fixed, secret}.
export const parameters = async () => (await request('parameters', {})).json();
