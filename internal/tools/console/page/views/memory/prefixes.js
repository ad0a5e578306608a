// Sizes by key prefix, in two trees. One has the names as they are. In the other, numbers and IDs are replaced, so that
// user:7:name and user:8:name both count as user:*:name. The page shows the second, and takes from the first the
// largest members of a merged row.

import { displayName } from '../../api.js';
import { bytes, h, plural, redraw, share } from '../../ui.js';

const maxBranches = 100_000; // in each tree; see prune
const maxDepth = 16;
const maxRows = 50; // shown per prefix
const maxMembers = 10; // shown per merged row

const uuid = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/;
const token = /(?<![a-z\d])(?=[a-z]*\d)(?:[\da-f]{8,}|[a-z\d]{20,})(?![a-z\d])/;
const ids = new RegExp(`${uuid.source}|${token.source}|\\d+`, 'gi');

// split splits a name after each separator. A hyphen is one only in a name without others.
const split = (name) => name.split(/[:/._|#]/.test(name) || uuid.test(name) ? /(?<=[:/._|#])/ : /(?<=-)/, maxDepth);

// A branch's pattern is its prefix with the IDs replaced. It isPruned if it has lost children, and isPartial if it may
// have had other keys before it was pruned.
function newBranch(prefix, pattern = prefix, isPartial = false) {
	return { prefix, pattern, isPartial, isPruned: false, keys: 0, size: 0, cold: 0, children: new Map() };
}

const descendants = (branch) => [...branch.children.values()].flatMap((child) => [child, ...descendants(child)]);

class Tree {
	root = newBranch('');
	branches = 0;

	// add adds a key's size to each of its prefixes. patterns are its labels with the IDs replaced.
	add(labels, patterns, { size, cold }) {
		const path = [this.root];
		labels.forEach((label, i) => {
			const { children, prefix, pattern, isPartial, isPruned } = path.at(-1);
			if (!children.has(label)) {
				children.set(label, newBranch(prefix + label, pattern + patterns[i], isPartial || isPruned));
				this.branches++;
			}
			path.push(children.get(label));
		});
		for (const branch of path) {
			branch.keys++;
			branch.size += size;
			branch.cold += cold;
		}
		if (this.branches > maxBranches) {
			this.prune();
		}
	}

	// prune forgets the smaller half of the branches. Their keys still count for their parents.
	prune() {
		const all = descendants(this.root);
		const limit = Float64Array.from(all, ({ size }) => size).sort()[all.length >> 1];
		for (const branch of [this.root, ...all]) {
			for (const [label, { size }] of branch.children) {
				if (size <= limit) {
					branch.children.delete(label);
					branch.isPruned = true;
				}
			}
		}
		this.branches = all.filter(({ size }) => size > limit).length;
	}
}

// chainOf returns a branch and those below it that have all its keys.
function chainOf(branch) {
	const [child] = branch.children.values();
	return child?.keys === branch.keys ? [branch, ...chainOf(child)] : [branch];
}

export class Prefixes {
	names = new Tree();
	merged = new Tree();
	opened = new Set();
	el = h('div.prefixes');
	sizeOf = (branch) => branch.size;
	members = new Map(); // the branches of names, by pattern

	add(key, found) {
		const labels = split(displayName(key));
		const patterns = labels.map((label) => label.replace(ids, '*'));
		this.names.add(labels, patterns, found);
		this.merged.add(patterns, patterns, found);
	}

	// draw shows the rows, ranked by sizeOf({size, cold}).
	draw(sizeOf = this.sizeOf) {
		this.sizeOf = sizeOf;
		this.members = Map.groupBy(descendants(this.names.root), ({ pattern }) => pattern);
		const { root } = this.merged;
		redraw(this.el, ...this.rows(root, root.children.values(), maxRows, true));
	}

	// rows renders the largest parts of a branch, and the rest of it as one row.
	rows(branch, parts, limit, isMerged) {
		const largest = [...parts].sort((a, b) => this.sizeOf(b) - this.sizeOf(a)).slice(0, limit);
		const rest = newBranch('… (others)');
		for (const name of ['keys', 'size', 'cold']) {
			rest[name] = largest.reduce((left, part) => left - part[name], branch[name]);
		}
		return [...largest, rest].filter(({ keys }) => keys > 0).map((part) => this.row(part, isMerged));
	}

	row(first, isMerged) {
		const chain = chainOf(first);
		const branch = chain.at(-1);
		// The row is named like its keys as far as they agree. Its members are the prefixes with which they differ.
		const levels = isMerged ? chain.map(({ pattern }) => this.members.get(pattern) ?? []) : [];
		const common = levels.findLast((members) => members[0]?.keys === branch.keys)?.[0] ?? newBranch('');
		const members = levels.find((members) => members[0]?.keys < branch.keys) ?? [];
		const name = common.prefix + branch.prefix.slice(common.pattern.length);
		const cells = this.cells(name, branch);
		if (branch.children.size === 0 && members.length === 0) {
			return h('div.row', cells);
		}
		const section = (title, rows) => [members.length > 0 && h('p.muted', title), rows];
		const content = () =>
			h(
				'div.inner',
				members.length > 0 && section('Largest members', this.rows(branch, members, maxMembers, false)),
				branch.children.size > 0 &&
					section('By the rest of the name', this.rows(branch, branch.children.values(), maxRows, isMerged)),
			);
		const id = isMerged + branch.prefix;
		const ontoggle = () => {
			this.opened[el.open ? 'add' : 'delete'](id);
			el.append(el.open && el.childElementCount === 1 ? content() : '');
		};
		const open = this.opened.has(id);
		const el = h('details', { open, ontoggle }, h('summary.row', cells), open && content());
		return el;
	}

	cells(name, branch) {
		const value = this.sizeOf(branch) / (this.sizeOf(this.merged.root) || 1);
		return [
			h('code', name),
			h('span.number', h('meter', { value, 'aria-hidden': 'true' }), h('span', share(value))),
			h('span.number', plural(branch.keys, 'key')),
			h(
				'span.number',
				(branch.isPartial ? '≥ ' : '') + bytes(branch.size),
				branch.cold > 0 && h('div.muted', bytes(branch.size - branch.cold) + ' resident'),
			),
		];
	}
}
