// The frame of the page: login, navigation, and the view that the address names: #/VIEW/PATH, or #/DB/VIEW/PATH in
// another database than the one in which a session begins.

import * as api from './api.js';
import { Context } from './context.js';
import { parseInfo, numbered } from './info.js';
import { field, h, icon, notice, plural } from './ui.js';
import { views } from './views/index.js';

// app is what all views share.
const app = {
	session: null, // {user, server, db}
	db: 0,
	rights: {}, // what the visitor may do, by the names of commands
	go(view, ...path) {
		location.hash = place(view, ...path);
	},
};

let servers = []; // that the console shows

let shown = null; // {view, context, leave: AbortController}

const place = (view, ...path) =>
	'#/' + [...(app.db === app.session.db ? [] : [app.db]), view, ...path.map(encodePart)].join('/');

// A part of an address is a string or Bytes: of these each byte is escaped, which is no valid UTF-8 for decodePart.
const encodePart = (part) =>
	part instanceof api.Bytes
		? [...part.data].map((byte) => '%' + byte.toString(16).padStart(2, '0')).join('')
		: encodeURIComponent(part);

function decodePart(text) {
	try {
		return decodeURIComponent(text);
	} catch {
		return new api.Bytes(Uint8Array.from(unescape(text), (c) => c.charCodeAt(0)));
	}
}

// Commands that the page needs, or offers to those who may run them.
const commands = [
	...new Set(['INFO', 'SELECT', ...views.flatMap((view) => [...(view.needs ?? []), ...(view.uses ?? [])])]),
];

async function start() {
	try {
		const session = api.session(commands, true);
		session.catch(() => {}); // it is waited for below
		servers = await api.servers();
		enter(await session);
	} catch (error) {
		showLogin(error.message.startsWith('NOAUTH') ? '' : error.message);
	}
}

function enter(session) {
	leaveView(); // it belongs to another session
	app.session = session;
	app.db = session.db;
	app.rights = session.rights;
	showFrame();
	route();
}

function leaveView() {
	shown?.leave.abort();
	shown = null;
}

function showLogin(message) {
	leaveView();
	const told = h('p.error', { role: 'alert' }, message);
	const button = h('button.primary', 'Log in');
	const submit = async (event) => {
		event.preventDefault();
		const who = new FormData(event.target);
		button.disabled = true;
		told.textContent = '';
		try {
			enter(await api.login(commands, who.get('user'), who.get('password')));
		} catch (error) {
			told.textContent = error.message.startsWith('WRONGPASS')
				? 'This user and password are not known to the server.'
				: error.message;
		}
		button.disabled = false;
	};
	document.title = 'Log in – redis-console';
	document.body.replaceChildren(
		servers.length > 1 ? h('header', chooser()) : '',
		h(
			'main.login',
			h(
				'form.card',
				{ onsubmit: submit },
				h('h1', icon('logo'), 'redis-console'),
				h('p.muted', 'Log in with a user of the server.'),
				field('User', {
					name: 'user',
					value: 'default',
					autocomplete: 'username',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
				field('Password', { name: 'password', type: 'password', autocomplete: 'current-password' }),
				told,
				button,
			),
		),
	);
	document.querySelector('input[type=password]').focus();
}

const possible = () => views.filter((view) => (view.needs ?? []).every((name) => app.rights[name]));

// chooser names the server, and leads to the others: each has a page and a session of its own.
function chooser() {
	const here = servers.find(({ path }) => path === decodeURI(location.pathname)) ?? servers[0];
	const groups = Map.groupBy(servers, ({ group }) => group);
	const option = ({ name, path }) => h('option', { value: path, selected: path === here.path }, name);
	const go = () => location.assign(choice.value + (shown ? '#/' + shown.view.name : ''));
	const choice = h(
		'select',
		{ 'aria-label': 'Server', onchange: go },
		[...groups].map(([group, all]) => (group ? h('optgroup', { label: group }, all.map(option)) : all.map(option))),
	);
	const el = h(
		'div.server',
		servers.length > 1 ? choice : h('strong', here.name),
		here.production && h('span.production', 'production'),
		app.session && h('span.muted', app.session.user),
	);
	el.style.setProperty('--mark', here.color || (here.production ? 'var(--bad)' : 'transparent'));
	return el;
}

function showFrame() {
	leaveView();
	const links = possible().map((view, i) =>
		h(
			'a',
			{ 'data-view': view.name, title: `Alt+${i + 1}` },
			icon(view.icon),
			h('span', view.title),
		),
	);
	const isReading = h('input', { type: 'checkbox', checked: app.session.reading, disabled: app.session.fixed });
	const reading = h('label.reading', { title: 'Nothing can be changed' }, isReading, ' Read only');
	isReading.addEventListener('change', async () => {
		try {
			await api.setReading(isReading.checked);
			enter(await api.session(commands, false));
		} catch (error) {
			notice(error.message, 'bad');
		}
	});
	const databases = h('select', { 'aria-label': 'Database', onchange: () => chooseDB(Number(databases.value)) });
	document.body.replaceChildren(
		h(
			'a.skip',
			{ href: '#content', onclick: (event) => (event.preventDefault(), document.querySelector('main').focus()) },
			'To the content',
		),
		h(
			'header',
			chooser(),
			reading,
			databases,
			h(
				'button.plain',
				{ type: 'button', title: 'Log out', 'aria-label': 'Log out', onclick: leave },
				icon('leave'),
			),
		),
		h('nav', { 'aria-label': 'Views' }, links),
		h('main', { id: 'content', tabindex: -1 }),
	);
	fillDatabases(databases);
}

// fillDatabases lists the databases that have keys, the one in use, and the first sixteen; a cluster has hardly ever more
// than one.
async function fillDatabases(select) {
	const filled = new Map([[app.db, 0]]);
	let most = app.rights.SELECT ? 16 : 0;
	if (app.rights.INFO) {
		const [keyspace, cluster] = (
			await api.replies([
				['INFO', 'keyspace'],
				['INFO', 'cluster'],
			])
		).map((text) => parseInfo(api.decode(text)));
		for (const [number, { keys }] of numbered(keyspace, 'db')) {
			filled.set(number, keys);
		}
		if (cluster.cluster_enabled) {
			filled.set(app.db, await new Context(app, [], new AbortController().signal).size());
			most = 0;
		}
	}
	for (let i = 0; i < most; i++) {
		filled.set(i, filled.get(i) ?? 0);
	}
	const sorted = [...filled].sort(([a], [b]) => a - b);
	select.replaceChildren(
		...sorted.map(([number, keys]) =>
			h(
				'option',
				{ value: number, selected: number === app.db },
				`db ${number}` + (keys ? ' · ' + plural(keys, 'key') : ''),
			),
		),
	);
}

function chooseDB(db) {
	if (shown) {
		const { view, context } = shown;
		leaveView();
		app.db = db;
		app.go(view.name, ...context.path);
	}
}

async function leave() {
	await api.logout().catch((error) => notice(error.message, 'bad'));
	showLogin('');
}

// route shows the view that the address names, or tells the one that is shown of its new path.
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
		fillDatabases(document.querySelector('header select[aria-label=Database]'));
	}
	const view = views.find((v) => v.name === name) ?? possible()[0];
	const main = document.querySelector('main');
	const lacking = view?.needs?.find((command) => !app.rights[command]);
	if (!view || !main || lacking) {
		leaveView();
		const why = lacking
			? `${view.title} needs ${lacking}: this server does not have it, or ${app.session.user} may not run it.`
			: 'This user may not run any command that a view needs.';
		main?.replaceChildren(h('p.empty', why));
		return;
	}
	const path = parts.map(decodePart);
	if (shown?.view === view && shown.context.onpath) {
		shown.context.path = path;
		shown.context.onpath(path);
		return;
	}
	shown?.leave.abort();
	const controller = new AbortController();
	shown = { view, context: new Context(app, path, controller.signal), leave: controller };
	for (const link of document.querySelectorAll('nav a')) {
		link.href = place(link.dataset.view);
		link.toggleAttribute('aria-current', link.dataset.view === view.name);
	}
	document.title = `${view.title} – ${document.querySelector('.server :is(strong, :checked)').textContent}`;
	const el = h('div.view.' + view.name, h('h1', view.title));
	main.replaceChildren(el);
	view.mount(el, shown.context);
}

addEventListener('hashchange', route);
// Another window of this browser may have begun a session, which is for all of them.
addEventListener('sessionend', () =>
	api
		.session(commands, false)
		.then(enter)
		.catch(() => showLogin('The session has ended. Log in again.')),
);
addEventListener('keydown', (event) => {
	const view = event.altKey && possible()[Number(event.code.replace('Digit', '')) - 1];
	if (view && app.session) {
		event.preventDefault();
		app.go(view.name);
	}
	if (event.key === '/' && !event.target.closest('input, textarea, select')) {
		const search = document.querySelector('input[type=search]');
		search?.focus();
		event.preventDefault();
	}
});
start();
