// The application shell: login, header, navigation and routing. The URL fragment is #/VIEW/PATH, or #/DB/VIEW/PATH for
// a database other than the session's default.

import { attempt } from './action.js';
import * as api from './api.js';
import { Context } from './context.js';
import { parseInfo, numbered, product } from './info.js';
import { closeDialogs, field, form, h, icon, plainButton, plural } from './ui.js';
import { views } from './views/index.js';

const brand = 'Vermilion console';
const countPeriod = 5000; // milliseconds between refreshes of the key counts in the header

/** @type {App} */
const app = {
	session: null,
	db: 0,
	permissions: {},
	go(view, ...path) {
		location.hash = hashFor(view, ...path);
	},
	async logInAgain(password) {
		leaveView();
		await api.logout().catch(() => {}); // the session may have ended already
		await api.login(commands, app.session.user, password).then(startSession, ({ message }) => showLogin(message));
	},
};

let servers = []; // all configured servers

let current = null; // {view, context}

const hashFor = (view, ...path) =>
	'#/' + [...(app.db === app.session.db ? [] : [app.db]), view, ...path.map(encodeSegment)].join('/');

// A path segment is a string or Bytes. Bytes are percent-encoded one by one; decodeSegment recognizes them because they
// are not valid UTF-8.
const encodeSegment = (part) =>
	part instanceof api.Bytes
		? [...part.data].map((byte) => '%' + byte.toString(16).padStart(2, '0')).join('')
		: encodeURIComponent(part);

function decodeSegment(text) {
	try {
		return decodeURIComponent(text);
	} catch {
		return new api.Bytes(Uint8Array.from(unescape(text), (c) => c.charCodeAt(0)));
	}
}

// The commands whose permissions are checked at login.
const commands = [
	...new Set(['INFO', 'SELECT', ...views.flatMap((view) => [...(view.needs ?? []), ...(view.uses ?? [])])]),
];

async function start() {
	try {
		const session = api.session(commands, true);
		session.catch(() => {}); // awaited below
		servers = await api.servers();
		startSession(await session);
	} catch (error) {
		showLogin(error.message.startsWith('NOAUTH') ? '' : error.message);
	}
}

function startSession(session) {
	leaveView(); // the view belongs to the previous session
	app.session = session;
	app.db = session.db;
	app.permissions = session.permissions;
	showFrame();
	route();
}

function leaveView() {
	closeDialogs();
	current?.context.cancel();
	current = null;
}

function showLogin(message) {
	leaveView();
	const errorText = h('p.error', { role: 'alert' }, message);
	const submit = async (event) => {
		const values = new FormData(event.target);
		errorText.textContent = '';
		try {
			startSession(await api.login(commands, values.get('user'), values.get('password')));
		} catch (error) {
			errorText.textContent = error.message.startsWith('WRONGPASS')
				? 'Invalid user name or password.'
				: error.message;
		}
	};
	document.title = 'Log in – ' + brand;
	document.body.replaceChildren(
		servers.length > 1 ? h('header', serverSelector()) : '',
		h(
			'main.login',
			form(
				'form.card',
				submit,
				h('h1', icon('logo'), brand),
				h('p.muted', 'Log in with your credentials for the server.'),
				field('User', {
					name: 'user',
					value: 'default',
					autocomplete: 'username',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
				field('Password', { name: 'password', type: 'password', autocomplete: 'current-password' }),
				errorText,
				h('button.primary', 'Log in'),
			),
		),
	);
	/** @type {HTMLInputElement} */
	const password = document.querySelector('input[type=password]');
	password.focus();
}

const availableViews = () => views.filter((view) => (view.needs ?? []).every((name) => app.permissions[name]));

// serverSelector shows the current server and links to the others, each of which has its own page and session.
function serverSelector() {
	const thisServer = servers.find(({ path }) => path === decodeURI(location.pathname)) ?? servers[0];
	const groups = Map.groupBy(servers, ({ group }) => group);
	const option = ({ name, path }) => h('option', { value: path, selected: path === thisServer.path }, name);
	const go = () => location.assign(choice.value + (current ? '#/' + current.view.name : ''));
	const choice = h(
		'select',
		{ 'aria-label': 'Server', onchange: go },
		[...groups].map(([group, all]) => (group ? h('optgroup', { label: group }, all.map(option)) : all.map(option))),
	);
	// The views show a Raft group's current leader, so the configured node's address would be a misleading title.
	const isUnnamedGroup = app.session?.raft && thisServer.name === app.session.server;
	const { raft, durableCluster } = app.session ?? {};
	const groupTitle = durableCluster ? `Durable cluster ${durableCluster}` : `Raft group ${raft}`;
	const title = isUnnamedGroup ? groupTitle : thisServer.name;
	const el = h(
		'div.server',
		servers.length > 1 ? choice : h('strong', title),
		thisServer.production && h('span.production', 'production'),
		h('span.product.muted'),
		app.session && h('span.muted', 'user ' + app.session.user),
	);
	el.style.setProperty('--mark', thisServer.color || (thisServer.production ? 'var(--bad)' : 'transparent'));
	return el;
}

function showFrame() {
	leaveView();
	const links = availableViews().map((view, i) =>
		h('a', { 'data-view': view.name, title: `Alt+${i + 1}` }, icon(view.icon), h('span', view.title)),
	);
	const readOnlyBox = h('input', { type: 'checkbox', checked: app.session.reading, disabled: app.session.fixed });
	const readOnlyLabel = h(
		'label.read-only',
		{ title: 'Block all writes in this session' },
		readOnlyBox,
		' Read only',
	);
	const setReadOnly = async () => {
		await api.setReadOnly(readOnlyBox.checked);
		startSession(await api.session(commands, false));
	};
	readOnlyBox.addEventListener('change', () => attempt(setReadOnly));
	const databases = h('select', { 'aria-label': 'Database', onchange: () => chooseDB(Number(databases.value)) });
	const skip = (event) => {
		event.preventDefault();
		document.querySelector('main').focus();
	};
	document.body.replaceChildren(
		h('a.skip', { href: '#content', onclick: skip }, 'Skip to content'),
		h(
			'header',
			h('strong.brand', brand),
			serverSelector(),
			readOnlyLabel,
			databases,
			plainButton(icon('leave'), logOut, { title: 'Log out', 'aria-label': 'Log out' }),
		),
		h('nav', { 'aria-label': 'Views' }, links),
		h('main', { id: 'content', tabindex: -1 }),
	);
	fillProduct(document.querySelector('.product'));
}

// fillProduct says what the server is. The label stays empty if the server does not tell; the views report why.
async function fillProduct(label) {
	if (app.permissions.INFO) {
		const [reply] = await api.pipeline([['INFO', 'server']]).catch(() => []);
		const text = api.settle(reply).reply;
		label.textContent = text ? product(parseInfo(text)) : '';
	}
}

// keyCounts returns the number of keys by database. It has the current database, all databases with keys and, except in
// a cluster, the first sixteen. Unknown numbers are 0.
/** @param {Context} ctx */
async function keyCounts(ctx) {
	const read = async (section) => parseInfo(ctx.may('INFO') ? await ctx.run('INFO', section) : '');
	const [keyspace, { cluster_enabled: isCluster }] = await Promise.all([read('keyspace'), read('cluster')]);
	const listed = [ctx.db, ...Array(ctx.may('SELECT') && !isCluster ? 16 : 0).keys()];
	const counts = new Map(listed.map((number) => [number, 0]));
	numbered(keyspace, 'db').forEach(([number, { keys }]) => counts.set(number, isCluster ? 0 : keys));
	return isCluster ? counts.set(ctx.db, await ctx.keyCount()) : counts;
}

// showDatabases updates the header's list of databases. It keeps the options if it can, because the list may be open.
/** @param {Context} ctx */
async function showDatabases(ctx) {
	/** @type {HTMLSelectElement} */
	const select = document.querySelector('header [aria-label=Database]');
	const counts = await keyCounts(ctx).catch(() => new Map([[app.db, 0]])); // the view reports the error
	if (ctx.signal.aborted) {
		return;
	}
	const numbers = [...counts.keys()].sort((a, b) => a - b);
	select.length = numbers.length;
	numbers.forEach((number, i) => {
		const text = `db ${number}` + (counts.get(number) ? ' · ' + plural(counts.get(number), 'key') : '');
		if (select.options[i].text !== text) {
			Object.assign(select.options[i], { value: number, text });
		}
	});
	select.value = String(app.db);
}

function chooseDB(db) {
	if (current) {
		const { view, context } = current;
		leaveView();
		app.db = db;
		app.go(view.name, ...context.path);
	}
}

async function logOut() {
	await attempt(api.logout);
	showLogin('');
}

// route mounts the view that the URL names, or passes the new path to the view if it is already mounted.
function route() {
	if (!app.session) {
		return;
	}
	let [name, ...parts] = location.hash.slice(2).split('/');
	let db = app.session.db;
	if (/^\d+$/.test(name)) {
		db = Number(name);
		[name, ...parts] = parts;
	}
	if (db !== app.db) {
		leaveView();
		app.db = db;
	}
	const view = views.find((v) => v.name === name) ?? availableViews()[0];
	const main = document.querySelector('main');
	if (!main.matches('#content')) {
		return; // the login form
	}
	const path = parts.map(decodeSegment);
	if (view && current?.view === view && current.context.onpath) {
		closeDialogs();
		current.context.path = path;
		current.context.onpath(path);
		return;
	}
	leaveView();
	/** @type {NodeListOf<HTMLAnchorElement>} */
	const links = document.querySelectorAll('nav a');
	for (const link of links) {
		link.href = hashFor(link.dataset.view);
		link.toggleAttribute('aria-current', link.dataset.view === view.name);
	}
	if (!view) {
		main.replaceChildren(h('p.empty', 'This user does not have the permissions for any view.'));
		return;
	}
	const context = new Context(app, path);
	current = { view, context };
	context.withStatus().every(countPeriod, () => showDatabases(context));
	const server = document.querySelector('.server :is(strong, :checked)').textContent;
	document.title = `${view.title} – ${server} – ${brand}`;
	const el = h('div.view.' + view.name, h('h1', view.title), context.status.el);
	main.replaceChildren(el);
	const denied = view.needs?.find((command) => !app.permissions[command]);
	if (denied) {
		const reason = `The server does not support it, or ${app.session.user} may not run it.`;
		el.append(h('p.empty', `${view.title} requires ${denied}. ${reason}`));
	} else {
		view.mount(el, context);
	}
}

addEventListener('hashchange', route);
// Windows of one browser share the session cookie, so another window may have logged in again.
addEventListener('sessionend', () =>
	api
		.session(commands, false)
		.then(startSession)
		.catch(() => {
			// Each pending request reports the end, and a new form would lose what has been typed.
			if (!document.querySelector('main.login')) {
				showLogin('Your session has ended. Please log in again.');
			}
		}),
);
addEventListener('keydown', (event) => {
	const view = event.altKey && availableViews()[Number(event.code.replace('Digit', '')) - 1];
	if (view && app.session) {
		event.preventDefault();
		app.go(view.name);
	}
	const target = /** @type {Element} */ (event.target);
	if (event.key === '/' && !target.closest('input, textarea, select')) {
		/** @type {HTMLInputElement} */
		const search = document.querySelector('input[type=search]');
		search?.focus();
		event.preventDefault();
	}
});
start();
