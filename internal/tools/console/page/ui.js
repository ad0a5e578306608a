// UI components and number formats. Strings always become text nodes; no code in the page parses strings as HTML.

import { act } from './action.js';

// h creates an element: h('div.card', { id: 'a', onclick: f }, 'text', child, [more], null). Names after dots are
// classes. Attributes that begin with "on" are listeners; true sets a boolean attribute and false omits it.
/**
 * @template {string} Tag
 * @param {Tag} tag
 * @returns {ElementFor<Tag>}
 */
export function h(tag, ...parts) {
	return build(document.createElement(tag.split('.', 1)[0]), tag, parts);
}

// svg is like h for SVG elements.
/** @returns {SVGElement} */
export function svg(tag, ...parts) {
	return build(document.createElementNS('http://www.w3.org/2000/svg', tag.split('.', 1)[0]), tag, parts);
}

function build(el, tag, parts) {
	const classes = tag.split('.').slice(1);
	if (classes.length > 0) {
		el.classList.add(...classes);
	}
	for (const part of parts.flat(3)) {
		if (part === null || part === undefined || part === false) {
			continue;
		}
		if (part instanceof Node || typeof part !== 'object') {
			el.append(part);
			continue;
		}
		for (const [name, value] of Object.entries(part)) {
			if (name === 'onclick' && el instanceof HTMLButtonElement) {
				el.addEventListener('click', (event) => act(el, () => value(event)));
			} else if (name.startsWith('on')) {
				el.addEventListener(name.slice(2), value);
			} else if (name === 'value') {
				el.value = value;
			} else if (value !== false && value !== undefined && value !== null) {
				el.setAttribute(name, value === true ? '' : value);
			}
		}
	}
	return el;
}

// button returns a button that does not submit its form.
export const button = (text, onclick, attributes = {}) => h('button', { type: 'button', onclick }, attributes, text);

// plainButton is a button that looks like a link.
export const plainButton = (text, onclick, attributes = {}) => button(text, onclick, { class: 'plain', ...attributes });

// form is like h for a form that calls submit instead of loading a page.
export function form(tag, submit, ...parts) {
	const onsubmit = (event) => {
		event.preventDefault();
		act(event.submitter ?? event.target, () => submit(event));
	};
	return h(tag, { onsubmit }, ...parts);
}

// select returns a drop-down list. An option is a text, [value, text], or false to leave it out.
export function select(attributes, options) {
	const all = options.filter(Boolean).map((option) => [option].flat());
	return h('select', ...all.map(([value, text = value]) => h('option', { value }, text)), attributes);
}

// facts renders {name: content} as a list. It omits the names whose content is false.
export function facts(all) {
	const known = Object.entries(all).filter(([, content]) => content !== false);
	return h('dl.facts', ...known.map(([name, content]) => h('div', h('dt', name), h('dd', content))));
}

const icons = {
	pulse: 'M2 12h4l3-8 5 16 3-8h5',
	logo: 'M12 4l8 4-8 4-8-4zM4 12l8 4 8-4M4 16l8 4 8-4',
	keys: 'M8 11a4 4 0 1 0 0 8a4 4 0 0 0 0-8M11 12L20 3M16 7l3 3',
	clock: 'M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18M12 7v5l3 2',
	terminal: 'M4 6l5 6-5 6M12 18h8',
	users: 'M9 11a4 4 0 1 0 0-8a4 4 0 0 0 0 8M2 21c0-9 14-9 14 0M17 4a4 4 0 0 1 0 7M19 15c2 1 3 3 3 6',
	nodes: 'M12 3v6M12 9l-7 7M12 9l7 7M12 3h.01M5 18h.01M19 18h.01',
	memory: 'M5 5h14v14H5zM9 9h6v6H9zM9 2v3M15 2v3M9 19v3M15 19v3M2 9h3M2 15h3M19 9h3M19 15h3',
	message: 'M4 5h16v11H9l-5 4z',
	settings: 'M4 7h10M18 7h2M4 17h2M10 17h10M16 5v4M8 15v4',
	gauge: 'M4 18a8.5 8.5 0 1 1 16 0M12 17l4-6',
	lock: 'M6 11h12v9H6zM9 11V7a3 3 0 0 1 6 0v4',
	search: 'M10 4a6 6 0 1 0 0 12a6 6 0 0 0 0-12M15 15l5 5',
	back: 'M14 6l-6 6 6 6',
	leave: 'M10 4H5v16h5M10 12h10M16 8l4 4-4 4',
};

// icon returns a decorative icon, which is hidden from screen readers.
export function icon(name) {
	return svg(
		'svg.icon',
		{ viewBox: '0 0 24 24', 'aria-hidden': 'true' },
		svg('path', { d: icons[name] ?? icons.pulse }),
	);
}

export const count = (n) => Math.round(Number(n)).toLocaleString('en');

// plural formats a number with its noun: 1 key, 2 keys.
export const plural = (n, noun) => `${count(n)} ${Number(n) === 1 ? noun : pluralize(noun)}`;

export const pluralize = (noun) => noun.replace(/([^aeo])y$/, '$1ie') + 's';

// abbreviate formats a number with at most three digits: 12.3k.
export function abbreviate(n) {
	for (const [unit, size] of Object.entries({ G: 1e9, M: 1e6, k: 1e3 })) {
		if (n >= 0.9995 * size) {
			return Number((n / size).toPrecision(3)) + unit;
		}
	}
	return n < 10 && n % 1 ? n.toFixed(1) : String(Math.round(n));
}

export function bytes(n) {
	let unit = 0;
	for (n = Number(n); n >= 1024 && unit < 4; unit++) {
		n /= 1024;
	}
	return (unit === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)) + ' ' + ['B', 'KB', 'MB', 'GB', 'TB'][unit];
}

export function duration(seconds) {
	/** @type {[string, number][]} */
	const parts = [
		['d', 86400],
		['h', 3600],
		['min', 60],
		['s', 1],
	];
	const first = parts.findIndex(([, size]) => seconds >= size);
	if (first < 0) {
		return seconds > 0 ? Math.round(seconds * 1000) + ' ms' : '0 s';
	}
	const [unit, size] = parts[first];
	const rest = parts[first + 1] && Math.floor((seconds % size) / parts[first + 1][1]);
	return Math.floor(seconds / size) + ' ' + unit + (rest ? ' ' + rest + ' ' + parts[first + 1][0] : '');
}

// share formats a fraction as a percentage.
export const share = (fraction) => (100 * fraction).toFixed(1) + ' %';

// micros formats a duration given in microseconds.
export function micros(n) {
	if (n > 0 && n < 0.1) {
		return '< 1 µs'; // below the server's resolution
	}
	const [unit, size] = n >= 1e6 ? ['s', 1e6] : n >= 1000 ? ['ms', 1000] : ['µs', 1];
	return Number((n / size).toPrecision(3)) + ' ' + unit;
}

// column returns a column that is sorted by value(row), and shows that value with format.
/** @param {(value, row) => unknown} format */
export const column = (title, value, format = String) => ({
	title,
	cell: (row) => format(value(row), row),
	sortBy: value,
});

// numberColumn is a column for numbers. It shows a dash for an unknown one.
/** @param {(value, row) => unknown} format */
export const numberColumn = (title, value, format = count) => ({
	title,
	number: true,
	cell: (row) => (isNaN(Number(value(row) ?? NaN)) ? '–' : format(value(row), row)),
	sortBy: (row) => value(row) || 0,
});

// table returns a sortable table, {el, show}. show(rows) replaces the content with at most maxRows rows.
//
//	const list = table([column('Name', (c) => c.name)], { label: 'Clients' });
/**
 * @param {Column[]} columns
 * @param {{label?: string, empty?: string, maxRows?: number}} options
 */
export function table(columns, { label, empty = 'No entries.', maxRows = Infinity } = {}) {
	let rows = [];
	let sortColumn = -1;
	let descending = false;
	const body = h('tbody');
	const heads = columns.map((column, i) => {
		const title = column.sortBy ? plainButton(column.title, () => sort(i)) : column.title;
		return column.title ? h(column.number ? 'th.number' : 'th', { scope: 'col' }, title) : h('td');
	});

	function sort(i) {
		descending = sortColumn === i ? !descending : Boolean(columns[i].number);
		sortColumn = i;
		heads.forEach((head, n) =>
			n === i
				? head.setAttribute('aria-sort', descending ? 'descending' : 'ascending')
				: head.removeAttribute('aria-sort'),
		);
		show(rows);
	}

	function show(next) {
		rows = next;
		let sorted = rows;
		if (sortColumn >= 0) {
			const { sortBy } = columns[sortColumn];
			const sign = descending ? -1 : 1;
			sorted = rows.toSorted((a, b) => (sortBy(a) < sortBy(b) ? -sign : sortBy(a) > sortBy(b) ? sign : 0));
		}
		heads.forEach((head, i) => (head.hidden = columns[i].hidden?.()));
		const visible = columns.filter(({ hidden }) => !hidden?.());
		grid.classList.toggle('wide', visible.length > 4); // has a different layout on phones
		const cell = (column, row) =>
			h(column.number ? 'td.number' : 'td', { 'data-title': titleText(column) }, column.cell(row));
		redraw(body, ...sorted.slice(0, maxRows).map((row) => h('tr', ...visible.map((column) => cell(column, row)))));
		if (rows.length === 0) {
			body.append(h('tr', h('td.muted', { colspan: columns.length }, empty)));
		}
	}

	const grid = h('table', h('thead', h('tr', heads)), body);
	const el = h('div.scroll', { tabindex: 0, role: 'region', 'aria-label': label }, grid);
	return { el, show };
}

/** @param {Column} column */
const titleText = ({ title }) => (title instanceof Node ? title.textContent : title);

// redraw replaces the children of parent. The focus moves to the new control with the same label, if there is one.
/** @param {HTMLElement} parent */
export function redraw(parent, ...children) {
	const focused = document.activeElement;
	const label = (el) => el.ariaLabel ?? (el.firstElementChild ?? el).textContent;
	const alike = () => [...parent.querySelectorAll(focused.tagName)].filter((el) => label(el) === label(focused));
	const index = parent.contains(focused) ? alike().indexOf(focused) : -1;
	parent.replaceChildren(...children);
	if (index >= 0) {
		/** @type {HTMLElement} */ (alike()[index] ?? parent.closest('[tabindex]'))?.focus({ preventScroll: true });
	}
}

// closeDialogs cancels the dialogs, which belong to the page that the user leaves.
export const closeDialogs = () => document.querySelectorAll('dialog').forEach((el) => el.matches('.job') || el.close());

// dialog shows a modal dialog. It resolves to the form's values by field name, or to null if canceled. other labels an
// extra button, which resolves to 'other'. With an empty action, the dialog has only a Close button.
//
//	const answer = await dialog('Rename', [field('New name', { name: 'to', required: true })], { action: 'Rename' });
/**
 * @param {string} title
 * @param {unknown} body
 * @param {{action?: string, danger?: boolean, other?: string}} options
 */
export function dialog(title, body, { action = 'OK', danger = false, other } = {}) {
	return new Promise((resolve) => {
		const content = h(
			'form',
			{ method: 'dialog' },
			h('h2', { id: 'dialog-title' }, title),
			body,
			h(
				'div.actions',
				button(action ? 'Cancel' : 'Close', () => el.close()),
				other && button(other, () => el.close('other')),
				action && h(danger ? 'button.danger' : 'button.primary', { value: 'yes' }, action),
			),
		);
		const el = h('dialog', { 'aria-labelledby': 'dialog-title' }, content);
		el.addEventListener('close', () => {
			el.remove();
			resolve(el.returnValue === 'yes' ? Object.fromEntries(new FormData(content)) : el.returnValue || null);
		});
		document.body.append(el);
		el.showModal();
	});
}

// confirm asks before a destructive action. An array or a string as question is the content of a paragraph.
export const confirm = (title, question, action) =>
	dialog(title, question instanceof Node ? question : h('p', question), { action, danger: true });

// saveDialog shows a dialog and passes its values to save. If that throws, the dialog returns with the error and the
// same input. It resolves to the result of save, or to null if canceled.
export async function saveDialog(title, body, action, save) {
	const problem = h('p.error', { role: 'alert' });
	const { hash } = location;
	for (let values; (values = await dialog(title, [body, problem], { action }));) {
		try {
			return await save(values);
		} catch (error) {
			if (error.name === 'AbortError' || location.hash !== hash) {
				throw error; // the user has left the page
			}
			problem.textContent = error.message;
		}
	}
	return null;
}

// field returns a labeled control, by default a text input.
/** @param {HTMLElement} control */
export function field(label, attributes, control = h('input', { type: 'text', autocomplete: 'off', ...attributes })) {
	return h('label.field', h('span', label), control);
}

// notices returns the element that holds the notices.
export const notices = () =>
	document.querySelector('.notices') ?? document.body.appendChild(h('div.notices', { role: 'status' }));

// notice shows a message for a few seconds. kind is 'good' or 'bad'.
/** @param {'good' | 'bad'} kind */
export function notice(text, kind = 'good') {
	const el = notices().appendChild(h('div.notice.' + kind, text));
	setTimeout(() => el.remove(), kind === 'bad' ? 8000 : 3000);
}
