// Which prefixes of keys hold how much: a tree of names in which what only numbers things is one branch, so that
// user:7:name and user:8:name are both user:*:name.

import { nameOf } from '../../api.js';
import { bytes, h, plural } from '../../ui.js';

const separator = ':';
const branchesMax = 100; // of one prefix; what else there is counts as "*"
const rowsMax = 50; // that are shown of one prefix
const anyNumber = /^(\d+|[0-9a-f-]{12,}|.*\d{4,}.*)$/i;

const newBranch = (label, prefix) => ({ label, prefix, keys: 0, bytes: 0, inner: new Map() });

export class Prefixes {
	constructor() {
		this.root = newBranch('', '');
		this.opened = new Set();
		this.el = h('div.prefixes');
	}

	// add counts a key with its size.
	add(key, size) {
		const parts = nameOf(key).split(separator);
		let branch = this.root;
		for (let i = 0; ; i++) {
			branch.keys++;
			branch.bytes += size;
			if (i >= parts.length) {
				return;
			}
			let label = anyNumber.test(parts[i]) ? '*' : parts[i];
			if (!branch.inner.has(label) && branch.inner.size >= branchesMax) {
				label = '*';
			}
			label += i < parts.length - 1 ? separator : '';
			if (!branch.inner.has(label)) {
				branch.inner.set(label, newBranch(label, branch.prefix + label));
			}
			branch = branch.inner.get(label);
		}
	}

	// draw shows the branches, those first that hold most.
	draw() {
		const rows = (branch, level) => {
			const sorted = [...branch.inner.values()].sort((a, b) => b.bytes - a.bytes);
			return sorted.slice(0, rowsMax).map((inner) => this.row(inner, level, rows));
		};
		this.el.replaceChildren(...rows(this.root, 0));
	}

	row(branch, level, rows) {
		while (branch.inner.size === 1) {
			[branch] = branch.inner.values();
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
		if (branch.inner.size === 0) {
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
