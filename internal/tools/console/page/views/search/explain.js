// How the server has understood a query, and what took how long, as trees.

import { pairs } from '../../api.js';
import { count, h, plural } from '../../ui.js';

// meanings are those of the nodes whose names do not tell.
const meanings = {
	INTERSECT: 'all of these',
	UNION: 'one of these',
	NOT: 'without',
	OPTIONAL: 'better with',
	EXACT: 'behind each other',
	WILDCARD: 'all documents',
	VECTOR: 'the nearest',
};

// branch shows a node {name, about, children} and what is below it.
export const branch = ({ name, about, children }) =>
	h('ul.branch', h('li', h('code', name), about && h('span.muted', ' ' + about), children.map(branch)));

const meaning = (name) => meanings[/^[A-Z]*/.exec(name)[0]];

// readExplain reads the reply to FT.EXPLAIN: a line for each node, indented below the one that it belongs to.
function readExplain(text) {
	const root = { name: '', children: [] };
	const open = [root]; // the last node of each depth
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

// scoreTree reads how a score came about: a text, or a text with a list of such.
export const scoreTree = (why) =>
	Array.isArray(why)
		? { name: String(why[0]), children: why.slice(1).flat().map(scoreTree) }
		: { name: String(why), children: [] };

// find looks for what has a name anywhere in a reply of maps, or of lists with names and values in turn.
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

// readProfile reads an iterator of FT.PROFILE and those that it reads from.
function readProfile(reply) {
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
		children: inner.filter((child) => typeof child === 'object').map(readProfile),
	};
}

const milliseconds = (n) => Number(Number(n).toPrecision(3)) + ' ms';

// explanation is a part of the page that can be opened. explain and profile are functions that return the commands.
export function explanation(ctx, explain, profile) {
	const tree = h('div');
	const look = async () => {
		tree.replaceChildren(...readExplain(await ctx.run(...explain())).map(branch));
	};
	const measure = async () => {
		const reply = await ctx.run(...profile());
		const total = find(reply, 'Total profile time');
		const parsing = find(reply, 'Parsing time');
		tree.replaceChildren(
			h('p', `${milliseconds(total)} in all, of them ${milliseconds(parsing)} to understand the query.`),
			branch(readProfile(find(reply, 'Iterators profile'))),
		);
	};
	const el = h(
		'details.explanation',
		{ hidden: true, ontoggle: () => el.open && ctx.try(look) },
		h('summary', 'How the query is understood'),
		tree,
		ctx.may('FT.PROFILE') &&
			h('div.actions', h('button', { type: 'button', onclick: () => ctx.try(measure) }, 'Measure')),
	);
	// changed is called when there is another query.
	const changed = () => {
		el.hidden = !ctx.may('FT.EXPLAIN');
		if (el.open && !el.hidden) {
			ctx.try(look);
		}
	};
	return { el, changed };
}
