// Trees for the query plan (FT.EXPLAIN), the query profile (FT.PROFILE) and score explanations.

import { attempt } from '../../action.js';
import { pairs } from '../../api.js';
import { button, count, h } from '../../ui.js';

// Descriptions of the query operators.
const meanings = {
	INTERSECT: 'all of these',
	UNION: 'any of these',
	NOT: 'exclude',
	OPTIONAL: 'optional, raises the score',
	EXACT: 'exact phrase',
	WILDCARD: 'all documents',
	VECTOR: 'nearest neighbors',
};

// branch renders a node, {name, about, children}, and its subtree.
export const branch = ({ name, about, children }) =>
	h('ul.branch', h('li', h('code', name), about && h('span.muted', ' ' + about), children.map(branch)));

const meaning = (name) => meanings[/^[A-Z]*/.exec(name)[0]];

// parseExplain parses a reply to FT.EXPLAIN, which has one line per node, indented by depth.
function parseExplain(text) {
	const root = { name: '', children: [] };
	const open = [root]; // the last node at each depth
	for (const line of text.split('\n')) {
		const name = line.trim().replace(/\s*\{$/, '');
		const depth = Math.floor((line.length - line.trimStart().length) / 2);
		if (name && !name.startsWith('}')) {
			const node = { name, about: meaning(name), children: [] };
			(open[depth] ?? open.at(-1)).children.push(node);
			open.length = Math.min(open.length, depth + 1);
			open.push(node);
		}
	}
	return root.children;
}

// scoreTree parses the output of EXPLAINSCORE: a string, or a string with a list of children.
export const scoreTree = (why) =>
	Array.isArray(why)
		? { name: String(why[0]), children: why.slice(1).flat().map(scoreTree) }
		: { name: String(why), children: [] };

// find searches a nested reply for the value of the field name.
function find(reply, name) {
	if (reply instanceof Map) {
		return reply.get(name) ?? find([...reply.values()], name);
	}
	if (!Array.isArray(reply)) {
		return undefined;
	}
	const at = reply.indexOf(name);
	if (at >= 0) {
		return reply[at + 1];
	}
	for (const part of reply) {
		const found = find(part, name);
		if (found !== undefined) {
			return found;
		}
	}
	return undefined;
}

// parseProfile parses an iterator of FT.PROFILE and its children.
function parseProfile(reply) {
	const node = new Map(pairs(reply));
	const type = String(node.get('Type'));
	const term = node.get('Term') ?? node.get('Query type');
	const inner = node.get('Child iterators') ?? (node.has('Child iterator') ? [node.get('Child iterator')] : []);
	const time = Number(node.get('Time') ?? 0);
	const read = node.get('Number of reading operations') ?? node.get('Counter');
	const about = [meaning(type), read !== undefined && `${count(read)} read`, time > 0 && milliseconds(time)];
	return {
		name: term === undefined || term === type ? type : `${type} ${term}`,
		about: about.filter(Boolean).join(', '),
		children: inner.filter((child) => typeof child === 'object').map(parseProfile),
	};
}

const milliseconds = (n) => Number(Number(n).toPrecision(3)) + ' ms';

// explanation returns the collapsible query plan section. explain and profile return the commands to run.
/** @param {Context} ctx */
export function explanation(ctx, explain, profile) {
	const tree = h('div');
	const showPlan = async () => {
		tree.replaceChildren(...parseExplain(await ctx.run(...explain())).map(branch));
	};
	const showProfile = async () => {
		const reply = await ctx.run(...profile());
		const total = find(reply, 'Total profile time');
		const parsing = find(reply, 'Parsing time');
		tree.replaceChildren(
			h('p', `${milliseconds(total)} in total, including ${milliseconds(parsing)} for parsing.`),
			branch(parseProfile(find(reply, 'Iterators profile'))),
		);
	};
	const el = h(
		'details.explanation',
		{ hidden: true, ontoggle: () => el.open && attempt(showPlan) },
		h('summary', 'Query plan'),
		tree,
		ctx.may('FT.PROFILE') && h('div.actions', button('Profile', showProfile)),
	);
	// The caller invokes changed after each new query.
	const changed = () => {
		el.hidden = !ctx.may('FT.EXPLAIN');
		if (el.open && !el.hidden) {
			attempt(showPlan);
		}
	};
	return { el, changed };
}
