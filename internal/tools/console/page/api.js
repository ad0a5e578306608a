// Client of the console's HTTP API, and conversion of server replies to JavaScript values. The protocol is documented
// in internal/tools/console/doc.go.

import { confirm, h } from './ui.js';

let token = '';

// Bytes is a Redis string that is not valid UTF-8. It can be passed as a command argument.
export class Bytes {
	constructor(data) {
		this.data = data;
	}

	// toString escapes unprintable bytes as redis-cli does.
	toString() {
		let text = '';
		for (const byte of this.data) {
			const plain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c;
			text += plain ? String.fromCharCode(byte) : '\\x' + byte.toString(16).padStart(2, '0');
		}
		return text;
	}

	// parse is the inverse of toString and of displayName.
	static parse(text) {
		const parts = text.split(/\\(x[\da-fA-F]{2}|u\{(?:10|[\da-fA-F])?[\da-fA-F]{1,4}\})/); // odd ones are escapes
		const unescape = (code) =>
			code[0] === 'x' ? [parseInt(code.slice(1), 16)] : dataOf(String.fromCodePoint(parseInt(code.slice(2), 16)));
		return new Bytes(Uint8Array.from(parts.flatMap((part, i) => [...(i % 2 ? unescape(part) : dataOf(part))])));
	}

	// simplify returns a string if the bytes are valid UTF-8, as in a reply.
	simplify() {
		try {
			return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(this.data);
		} catch {
			return this;
		}
	}

	toJSON() {
		return { bytes: btoa(Array.from(this.data, (byte) => String.fromCharCode(byte)).join('')) };
	}
}

const encoder = new TextEncoder();

// dataOf returns the bytes of a Redis string.
export const dataOf = (value) => (value instanceof Bytes ? value.data : encoder.encode(value));

// Truncated is the prefix of a long string. It cannot be passed as a command argument.
export class Truncated {
	constructor(prefix, length) {
		this.prefix = prefix;
		this.length = length; // of the full string, in bytes
	}

	toString() {
		return this.prefix + '…';
	}
}

// Characters that are invisible or ambiguous: control characters, unusual, leading, trailing or repeated spaces,
// direction marks and zero-width characters. A backslash matches only where it would look like an escape.
const invisible = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800]|(?! )\p{Zs}|\\(?=[xu])|^ | $|(?<= ) /gu;

// displayName escapes a key name so that different names never look the same.
export const displayName = (key) =>
	typeof key === 'string'
		? key.replace(invisible, (char) => {
				const hex = char.codePointAt(0).toString(16);
				return char < '\x80' ? '\\x' + hex.padStart(2, '0') : `\\u{${hex}}`;
			})
		: String(key);

// ReplyError is an error reply from the server.
export class ReplyError extends Error {
	// isUnavailable reports whether the server lacks the command or denies it to the user, which no retry can change.
	get isUnavailable() {
		return /^(NOPERM|ERR (unknown|syntax|This instance has cluster support disabled))/.test(this.message);
	}
}

// RequestError reports a rejected request, or that the console or the server is unreachable.
export class RequestError extends Error {
	constructor(message, status) {
		super(message);
		this.status = status;
	}
}

// decode converts a JSON reply: a map to a Map, a set to an array, a double to a number, and every kind of text to a
// string. It throws an error reply, at any depth, so that no value in the page is or contains one.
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
			return new Truncated(decode(value[0]), value[1]);
		case 'error':
			throw new ReplyError(value);
		case 'integer':
		case 'number':
			return BigInt(value);
		case 'double':
			return Number(value.replace('inf', 'Infinity'));
		case 'map':
			return new Map(inTwos(value.map(decode)));
		case 'set':
		case 'push':
			return value.map(decode);
	}
	return value;
}

// settle is decode for callers that go on after an error reply.
/** @returns {Outcome} */
export function settle(reply) {
	try {
		return { reply: decode(reply) };
	} catch (error) {
		return { error };
	}
}

// replyOf returns the reply of an outcome, or throws its error.
/** @param {Outcome} outcome */
export function replyOf({ reply, error }) {
	if (error) {
		throw error;
	}
	return reply;
}

// pairs returns [key, value] pairs from a Map, an array of pairs, or a flat RESP2 array.
export const pairs = (reply) => (reply instanceof Map ? [...reply] : Array.isArray(reply[0]) ? reply : inTwos(reply));

const inTwos = (flat) => Array.from({ length: Math.ceil(flat.length / 2) }, (_, i) => flat.slice(2 * i, 2 * i + 2));

// objectOf returns the names and values of a reply as an object.
export const objectOf = (reply) => Object.fromEntries(pairs(reply));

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
		throw error.name === 'AbortError' ? error : new RequestError('Cannot connect to redis-console.', 0);
	}
	if (!response.ok) {
		const { error } = await response.json().catch(() => ({ error: response.statusText }));
		if (response.status === 401 && path !== 'login' && path !== 'session' && token && session === token) {
			token = ''; // only once, because showing the login form again would discard what the user has typed
			dispatchEvent(new Event('sessionend'));
		}
		throw new RequestError(error, response.status);
	}
	return response;
}

// withConfirmation runs a request that may write. If the server is marked as production, it asks the user and repeats
// the request. Requests that share a consent object ask only once.
async function withConfirmation(run, consent = {}) {
	const answer = await run(consent.given);
	if (!answer.ask) {
		return answer;
	}
	const question = h('pre', { tabindex: 0 }, answer.ask);
	consent.given = Boolean(await confirm('Modify a production server?', question, 'Confirm'));
	if (!consent.given) {
		throw new Error('Nothing was changed.');
	}
	return run(true);
}

const send = (path, body, signal, consent) =>
	withConfirmation(async (sure) => (await request(path, { ...body, sure }, signal)).json(), consent);

// servers returns the configured servers: {name, group, color, production, path}.
export const servers = async () => (await request('servers', {})).json();

// setReadOnly turns the session's read-only mode on or off.
export const setReadOnly = (on) => request('reading', { on });

// openSession returns the session: {user, server, db, permissions}. permissions maps each of commands to a boolean.
async function openSession(path, commands, credentials) {
	const session = await (await request(path, { commands, ...credentials })).json();
	token = session.token;
	return { ...session, permissions: byCommand(commands, session) };
}

const byCommand = (commands, { may }) => Object.fromEntries(commands.map((name, i) => [name, may[i]]));

// permissionsForKey returns which of commands the user may run on a key.
export const permissionsForKey = async (key, commands, signal) =>
	byCommand(commands, await (await request('rights', { commands, key: encodeArgs([key])[0] }, signal)).json());

// session resumes the current session. If there is none and begin is true, it tries to log in without a password. It
// throws a RequestError with status 401 if a login is required.
export const session = (commands, begin) => openSession('session', commands, { begin });

export const login = (commands, user, password) => openSession('login', commands, { user, password });

export const logout = () => request('logout', {});

// encodeArgs converts the arguments of a command to their JSON form.
const encodeArgs = (command) =>
	command.map((arg) => {
		if (arg instanceof Truncated) {
			throw new Error(`This value is too long for the console (${arg.length.toLocaleString('en')} bytes).`);
		}
		return arg instanceof Bytes ? arg : String(arg);
	});

// pipeline runs commands and returns their replies, not yet decoded. Strings longer than keep bytes are truncated,
// unless keep is 0.
/**
 * @param {unknown[][]} commands
 * @param {RequestOptions & {keep?: number}} options
 */
export async function pipeline(commands, { db = 0, node = '', keep = 0, signal, consent } = {}) {
	return (await send('command', { db, node, keep, commands: commands.map(encodeArgs) }, signal, consent)).replies;
}

// scan returns the next batch of a server's keys; see internal/tools/console/scan.go.
export const scan = async (params, signal) => (await request('scan', params, signal)).json();

// decodeValue decompresses and deserializes a value: {steps: ['gzip', 'msgpack'], text}.
export const decodeValue = async (value, signal) =>
	(await request('decode', { value: encodeArgs([value])[0] }, signal)).json();

// exportKeys returns {lines, keys, inexact}. lines is a Blob with the commands that recreate the keys.
export async function exportKeys(keys, { db, node, signal }) {
	const all = await (await request('export', { db, node, keys: encodeArgs(keys) }, signal)).blob();
	const last = (await all.slice(-16_384).text()).split(/^/m).at(-1);
	const result = JSON.parse(last.slice(1));
	if (result.error) {
		throw new Error(result.error);
	}
	return { ...result, lines: all.slice(0, -last.length) };
}

// importFile imports an exported file and returns {keys, skipped, expired, failed, errors}.
export const importFile = (file, replace, { db, signal }) =>
	withConfirmation(async (sure) => {
		const query = new URLSearchParams({ db, replace: replace ? '1' : '', sure: sure ? '1' : '' });
		return (await request('import?' + query, file, signal)).json();
	});

const scalars = (reply) => (reply instanceof Map || Array.isArray(reply) ? [...reply].flatMap(scalars) : [reply]);

// runIf runs commands if each read command in seen, [[command, reply], ...], still has the same reply. It returns
// {replies} on success, {now} with the current outcomes on a conflict, or {unsure} with the reason why it cannot check.
export async function runIf(commands, { key, seen }, { db, node, keep, signal, consent }) {
	const encode = (value) =>
		value instanceof Truncated ? { cut: [value.prefix, value.length] } : encodeArgs([value])[0];
	const checks = seen.map(([command, reply]) => ({
		command: encodeArgs(command),
		reply: scalars(reply).map((value) => (value === null ? null : encode(value))),
	}));
	const body = { db, node, keep, commands: commands.map(encodeArgs), if: { key, seen: checks } };
	const { replies, now, unsure } = await send('command', body, signal, consent);
	return { replies: replies?.map(decode), now: now?.map(settle), unsure };
}

// each runs commands on several nodes concurrently. It returns, for each node, the outcome of each command. The
// error of a node that the console may not connect to has the status 403.
/**
 * @param {unknown[][]} commands
 * @param {string[]} nodes
 * @param {RequestOptions} options
 * @returns {Promise<Outcome[][]>}
 */
export async function each(commands, nodes, { db = 0, signal, consent } = {}) {
	const answer = await send('each', { db, nodes, commands: commands.map(encodeArgs) }, signal, consent);
	return answer.nodes.map(
		({ replies, error, refused }) =>
			replies?.map(settle) ??
			commands.map(() => ({ error: new RequestError(error ?? refused, refused ? 403 : 502) })),
	);
}

// cluster polls or controls the cluster job; see clusterRequest in internal/tools/console/cluster.go.
export const cluster = (params = {}, signal) => send('cluster', params, signal);

// readLines calls onMessage for each line of JSON in the response, until the response ends or signal is aborted.
async function readLines(path, body, onMessage, signal) {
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
				onMessage(JSON.parse(line));
			}
		}
	}
}

// stream calls onMessage for each message of MONITOR or SUBSCRIBE, until signal is aborted or the stream fails.
/**
 * @param {string[]} command
 * @param {(message) => void} onMessage
 * @param {RequestOptions} options
 */
export const stream = (command, onMessage, { db = 0, node = '', signal } = {}) =>
	readLines('stream', { db, node, command }, (message) => onMessage(decode(message)), signal);

// runLine runs {id, db, line, sure} on a command line and calls onMessage for each output.
export const runLine = (line, onMessage, signal) => readLines('line', line, onMessage, signal);

// complete returns the hint and completions for {db, line, tab}.
export const complete = async (line, signal) => (await request('complete', line, signal)).json();

// parameters returns the documented parameters of redis.conf; see internal/tools/console/parameters.go.
export const parameters = async () => (await request('parameters', {})).json();
