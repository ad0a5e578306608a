// The picture of a group: each master with its replicas beside it, or below it where there is little room.

import { bytes, h, plural, svg } from '../../ui.js';

const box = { width: 232, height: 58 };
const gap = { x: 56, y: 14 };
const indent = 22; // of replicas below their master
const colours = 8; // of shards: .shard-0 to .shard-7 in topology.css

// state is how a server is: good, warn or bad.
export function state(server) {
	if (!server.info || server.link === 'down' || server.flags.includes('fail')) {
		return 'bad';
	}
	return server.link === 'syncing' || server.behind > 1e6 || server.lag > 10 ? 'warn' : 'good';
}

// describe is a server in a few words.
export function describe(server) {
	if (!server.info) {
		return 'does not answer';
	}
	if (server.isMaster) {
		return `master · ${plural(server.keys, 'key')} · ${bytes(server.info.used_memory)}`;
	}
	return 'replica · ' + linkText(server);
}

export function linkText(server) {
	switch (server.link) {
		case 'down':
			return 'link is down';
		case 'syncing':
			return 'copies all data';
	}
	return server.behind ? bytes(server.behind) + ' behind' : 'up to date';
}

// draw returns the picture for a width in pixels.
export function draw(group, width) {
	const drawn = new Set();
	const tops = group.servers.filter((server) => !group.find(server.follows));
	const trees = [...tops, ...group.servers].flatMap((top) => (drawn.has(top) ? [] : [tree(group, top, drawn)]));
	const deepest = Math.max(...trees.map(depth));
	const beside = deepest * (box.width + gap.x) - gap.x <= width;
	const treeWidth = beside ? deepest * (box.width + gap.x) - gap.x : Math.min(width, 480);
	const columns = Math.max(1, Math.floor((width + gap.x) / (treeWidth + gap.x)));
	const shapes = [];
	let top = 1;
	for (let i = 0; i < trees.length; i += columns) {
		const heights = trees.slice(i, i + columns).map((one, column) => {
			const x = 1 + column * (treeWidth + gap.x);
			const colour = group.isCluster && one.server.slotCount > 0 ? shardColour(group, one.server) : '';
			return beside
				? drawBeside(one, x, top, colour, shapes)
				: drawBelow(one, x, top, treeWidth - 2, colour, shapes);
		});
		top += Math.max(...heights) + gap.y;
	}
	const height = top - gap.y + 1;
	const label = group.servers.map((server) => `${server.name}: ${describe(server)}`).join(', ');
	return svg(
		'svg.picture',
		{ viewBox: `0 0 ${width} ${height}`, width, height, role: 'img', 'aria-label': label },
		shapes,
	);
}

// shardColour is the class for a master and its slots.
const shardColour = (group, master) => '.shard-' + (group.ranks.get(master.host) % colours);

// tree is a server with those that follow it. Servers that follow each other in a ring are drawn once, too.
function tree(group, server, drawn) {
	drawn.add(server);
	const below = group.replicas(server).filter((replica) => !drawn.has(replica));
	return { server, below: below.map((replica) => tree(group, replica, drawn)) };
}

const depth = ({ below }) => 1 + Math.max(0, ...below.map(depth));

// drawBeside draws replicas to the right of their master, and returns the height.
function drawBeside({ server, below }, x, top, colour, shapes) {
	let height = 0;
	const middles = below.map((one) => {
		const used = drawBeside(one, x + box.width + gap.x, top + height, colour, shapes);
		const middle = top + height + used / 2;
		height += used + gap.y;
		return middle;
	});
	height = Math.max(height - gap.y, box.height);
	const middle = top + height / 2;
	below.forEach((one, i) => {
		const from = x + box.width;
		const half = from + gap.x / 2;
		shapes.push(
			link(
				one.server,
				`M${from} ${middle}C${half} ${middle} ${half} ${middles[i]} ${from + gap.x} ${middles[i]}`,
			),
		);
	});
	shapes.push(card(server, x, middle - box.height / 2, box.width, colour));
	return height;
}

function drawBelow({ server, below }, x, top, width, colour, shapes) {
	let height = box.height;
	for (const one of below) {
		const y = top + height + gap.y;
		shapes.push(link(one.server, `M${x + indent / 2} ${top + box.height}V${y + box.height / 2}H${x + indent}`));
		height += gap.y + drawBelow(one, x + indent, y, width - indent, colour, shapes);
	}
	shapes.push(card(server, x, top, width, colour));
	return height;
}

const link = (replica, d) => svg('path.link.' + state(replica), { d });

function card(server, x, y, width, colour) {
	return svg(
		'g.server.' + state(server),
		{ transform: `translate(${x} ${y})` },
		svg('rect.box', { width, height: box.height, rx: 8 }),
		colour && svg('rect.shard' + colour, { x: 6, y: 8, width: 4, height: box.height - 16, rx: 2 }),
		svg('circle', { cx: width - 16, cy: 20, r: 4.5 }),
		svg('text.name', { x: 20, y: 25 }, server.name),
		svg('text.about', { x: 20, y: 44 }, describe(server)),
	);
}

// slotBar shows who has which of the 16384 slots. What nobody has is seen.
export function slotBar(group) {
	const ranges = group.servers.flatMap((master) => master.slots.map(([first, last]) => ({ master, first, last })));
	return h(
		'div.slots',
		svg(
			'svg',
			{ viewBox: '0 0 16384 10', preserveAspectRatio: 'none', role: 'img', 'aria-label': 'Slots of the masters' },
			ranges.map(({ master, first, last }) =>
				svg(
					'rect' + shardColour(group, master),
					{ x: first, width: last - first + 1, height: 10 },
					svg('title', `${first}–${last}: ${master.name}`),
				),
			),
		),
		h('div.muted', h('span', '0'), h('span', 'slots'), h('span', '16383')),
	);
}
