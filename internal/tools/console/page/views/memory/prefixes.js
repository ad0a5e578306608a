// Memory usage by key prefix. Segments that look like IDs are merged, so user:7:name and user:8:name both count as
// user:*:name.

import { displayName } from '../../api.js';
import { bytes, h, plural } from '../../ui.js';

const separator = ':';
const maxBranches = 100; // per prefix; further segments count as "*"
const maxRows = 50; // shown per prefix
const idPattern = /^(\d+|[0-9a-f-]{12,}|.*\d{4,}.*)$/i;

const newBranch = (label, prefix) => ({ label, prefix, keys: 0, bytes: 0, children: new Map() });

export class Prefixes {
	constructor() {
		this.root = newBranch('', '');
		this.opened = new Set();
		this.el = h('div.prefixes');
	}

	// add adds a key's size to each of its prefixes.
	add(key, size) {
		const parts = displayName(key).split(separator);
		let branch = this.root;
		for (let i = 0; ; i++) {
			branch.keys++;
			branch.bytes += size;
			if (i >= parts.length) {
				return;
			}
			let label = idPattern.test(parts[i]) ? '*' : parts[i];
			if (!branch.children.has(label) && branch.children.size >= maxBranches) {
				label = '*';
			}
			label += i < parts.length - 1 ? separator : '';
			if (!branch.children.has(label)) {
				branch.children.set(label, newBranch(label, branch.prefix + label));
			}
			branch = branch.children.get(label);
		}
	}

	// draw renders the branches, largest first.
	draw() {
		const rows = (branch, level) => {
			const sorted = [...branch.children.values()].sort((a, b) => b.bytes - a.bytes);
			return sorted.slice(0, maxRows).map((inner) => this.row(inner, level, rows));
		};
		this.el.replaceChildren(...rows(this.root, 0));
	}

	row(branch, level, rows) {
		while (branch.children.size === 1) {
			[branch] = branch.children.values();
		}
		const share = this.root.bytes ? branch.bytes / this.root.bytes : 0;
		const bar = h('span.bar', { 'aria-hidden': 'true' });
		bar.style.width = 100 * share + '%';
		const cells = [
			h('code', branch.prefix),
			h('span.track', bar),
			h('span.number', plural(branch.keys, 'key')),
			h('span.number', bytes(branch.bytes)),
		];
		if (branch.children.size === 0) {
			return h('div.row', cells);
		}
		const open = this.opened.has(branch.prefix);
		const inner = h('div.inner', open && rows(branch, level + 1));
		const toggle = ({ target }) => {
			if (target.open && inner.childElementCount === 0) {
				inner.append(...rows(branch, level + 1));
			}
			this.opened[target.open ? 'add' : 'delete'](branch.prefix);
		};
		return h('details', { open, ontoggle: toggle }, h('summary.row', cells), inner);
	}
}
