// A tree of key names, split at colons. The list is virtualized: only visible rows are in the DOM.

import { displayName } from '../../api.js';
import { h } from '../../ui.js';

const rowHeight = 30; // must match the style sheet
const separator = ':';

// A node is a folder {label, path, prefix, folders: Map, keys: [], size} or a key {label, key}. path joins the labels
// from the root. prefix is the raw prefix of the folder's keys, or '' for binary names.
const newFolder = (label, path, prefix) => ({ label, path, prefix, folders: new Map(), keys: [], size: 0 });

// insert adds a key to the tree.
function insert(root, key) {
	const text = String(key);
	const isText = typeof key === 'string';
	const label = (part) => (isText ? displayName(part) : part);
	let folder = root;
	let begin = 0;
	root.size++;
	for (let end = text.indexOf(separator); end >= 0; end = text.indexOf(separator, begin)) {
		const name = label(text.slice(begin, end + 1));
		begin = end + 1;
		if (!folder.folders.has(name)) {
			folder.folders.set(name, newFolder(name, folder.path + name, isText ? text.slice(0, begin) : ''));
		}
		folder = folder.folders.get(name);
		folder.size++;
	}
	folder.keys.push({ label: label(text.slice(begin)) || '(empty)', key });
}

const byLabel = new Intl.Collator('en', { numeric: true }).compare;

// Tree is the tree widget. open is called with the key that the user selects. details is called with the visible keys
// and returns a Map from key to the elements shown next to it.
export class Tree {
	constructor({ open, details }) {
		this.open = open;
		this.details = details;
		this.root = newFolder('', '', '');
		this.opened = new Set(); // paths of expanded folders
		this.rows = []; // {node, level} of every node outside collapsed folders
		this.at = 0; // index of the row with the keyboard focus
		this.selected = null;
		this.space = h('div', { role: 'presentation' });
		this.el = h(
			'div.tree',
			{
				role: 'tree',
				tabindex: 0,
				'aria-label': 'Keys',
				onscroll: () => this.draw(),
				onkeydown: (event) => this.onKeyDown(event),
			},
			this.space,
		);
		new ResizeObserver(() => this.draw()).observe(this.el);
	}

	// prefix is the prefix of the focused folder, or ''.
	get prefix() {
		return this.rows[this.at]?.node.prefix ?? '';
	}

	show(keys) {
		this.root = newFolder('', '', '');
		for (const key of keys) {
			insert(this.root, key);
		}
		this.rebuildRows();
	}

	select(key) {
		this.selected = key === undefined ? null : displayName(key);
		this.draw();
	}

	// rebuildRows recomputes the rows from the tree.
	rebuildRows() {
		this.rows = [];
		const add = (folder, level) => {
			for (const inner of [...folder.folders.values()].sort((a, b) => byLabel(a.label, b.label))) {
				this.rows.push({ node: inner, level });
				if (this.opened.has(inner.path)) {
					add(inner, level + 1);
				}
			}
			for (const node of folder.keys.sort((a, b) => byLabel(a.label, b.label))) {
				this.rows.push({ node, level });
			}
		};
		add(this.root, 1);
		this.resize();
	}

	// list shows keys as a flat list.
	list(keys) {
		this.rows = keys.map((key) => ({ node: { label: displayName(key) || '(empty)', key }, level: 1 }));
		this.resize();
	}

	resize() {
		this.at = Math.max(0, Math.min(this.at, this.rows.length - 1));
		this.space.style.height = this.rows.length * rowHeight + 'px';
		this.draw();
	}

	// draw renders the visible rows.
	draw() {
		const first = Math.max(0, Math.floor(this.el.scrollTop / rowHeight) - 5);
		const visible = this.rows.slice(first, first + Math.ceil(this.el.clientHeight / rowHeight) + 10);
		const details = this.details(visible.filter(({ node }) => node.key !== undefined).map(({ node }) => node.key));
		this.space.replaceChildren(...visible.map((row, i) => this.row(row, first + i, details)));
		if (this.rows.length > 0) {
			this.el.setAttribute('aria-activedescendant', 'row' + this.at);
		}
	}

	row({ node, level }, i, details) {
		const folder = node.folders !== undefined;
		const el = h(
			'div.row',
			{
				id: 'row' + i,
				role: 'treeitem',
				'aria-level': level,
				class: i === this.at ? 'row at' : 'row',
				'aria-expanded': folder ? String(this.opened.has(node.path)) : undefined,
				'aria-selected': folder ? undefined : String(displayName(node.key) === this.selected),
				title: folder ? node.path : displayName(node.key),
				onclick: () => this.onKeyDown({ key: 'Enter', preventDefault() {} }, i),
			},
			h('span.name', node.label),
			folder ? h('span.size', node.size.toLocaleString('en')) : details.get(node.key),
		);
		el.style.top = i * rowHeight + 'px';
		el.style.paddingInlineStart = 8 + level * 16 + 'px';
		return el;
	}

	// toggle expands or collapses a folder.
	toggle(node, open = !this.opened.has(node.path)) {
		if (open) {
			this.opened.add(node.path);
		} else {
			this.opened.delete(node.path);
		}
		this.rebuildRows();
	}

	onKeyDown(event, row = this.at) {
		const { node, level } = this.rows[row] ?? {};
		if (!node) {
			return;
		}
		this.at = row;
		const isOpen = node.folders && this.opened.has(node.path);
		switch (event.key) {
			case 'ArrowDown':
				this.at = Math.min(row + 1, this.rows.length - 1);
				break;
			case 'ArrowUp':
				this.at = Math.max(row - 1, 0);
				break;
			case 'Home':
				this.at = 0;
				break;
			case 'End':
				this.at = this.rows.length - 1;
				break;
			case 'ArrowRight':
				if (node.folders && !isOpen) {
					this.toggle(node, true);
				}
				break;
			case 'ArrowLeft':
				if (isOpen) {
					this.toggle(node, false);
				} else {
					this.at = Math.max(
						0,
						this.rows.findLastIndex((r, i) => i < row && r.level < level),
					);
				}
				break;
			case 'Enter':
			case ' ':
				if (node.folders) {
					this.toggle(node);
				} else {
					this.open(node.key);
				}
				break;
			default:
				return;
		}
		event.preventDefault();
		const top = this.at * rowHeight;
		this.el.scrollTop = Math.min(top, Math.max(this.el.scrollTop, top + rowHeight - this.el.clientHeight));
		this.draw();
	}
}
