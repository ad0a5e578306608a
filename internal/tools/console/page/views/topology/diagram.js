// The topology diagram: each master or Raft leader with its replicas to the right, or below it on narrow screens.

import { bytes, h, plural, svg } from '../../ui.js';
import { describeNode } from './shards.js';

const box = { width: 232, height: 58 };
const gap = { x: 56, y: 14 };
const indent = 22; // for replicas drawn below their master
const namePadding = 42; // the part of a box's width that its name cannot use
const charWidth = 9; // in a name, on average
const colors = 8; // .shard-0 to .shard-7 in topology.css

// state returns the health of a server: good, warn or bad.
export function state(server) {
	if (server.member) {
		return server.health;
	}
	if (server.isDown || server.link === 'down' || server.flags.includes('fail')) {
		return 'bad';
	}
	return !server.info || server.link === 'syncing' || server.lagBytes > 1e6 || server.lag > 10 ? 'warn' : 'good';
}

// describe returns a one-line summary of a server.
export function describe(server) {
	if (server.member) {
		return `${server.role} · ${server.condition}`;
	}
	if (!server.info && !server.isDown) {
		return 'state unknown';
	}
	if (server.shard) {
		return describeNode(server);
	}
	if (!server.info) {
		return 'not responding';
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
			return 'full sync in progress';
	}
	if (server.lagBytes === null) {
		return 'lag unknown';
	}
	return server.lagBytes ? bytes(server.lagBytes) + ' behind' : 'up to date';
}

// diagramCard returns the card with the diagram, {el, show}. It redraws itself when its width changes.
export function diagramCard(group) {
	const el = h('section.card.map', { 'aria-label': 'Diagram' });
	let drawnWidth = 0;
	function show() {
		drawnWidth = el.clientWidth;
		if (drawnWidth === 0) {
			return; // the card is hidden, and the observer draws it when it appears
		}
		const width = drawnWidth - 2 * parseFloat(getComputedStyle(el).paddingLeft);
		el.replaceChildren(...(group.isCluster ? [slotBar(group)] : []), draw(group, width));
	}
	// Drawing changes the card's height, which an observer must not do before the next frame.
	const redraw = () => el.isConnected && group.servers.length > 0 && el.clientWidth !== drawnWidth && show();
	new ResizeObserver(() => requestAnimationFrame(redraw)).observe(el);
	return { el, show };
}

// draw returns the diagram for a width in pixels.
function draw(group, width) {
	const drawn = new Set();
	const tops = group.servers.filter((server) => !group.find(server.masterHost));
	const trees = [...tops, ...group.servers].flatMap((top) => (drawn.has(top) ? [] : [tree(group, top, drawn)]));
	const deepest = Math.max(...trees.map(depth));
	const horizontal = deepest * (box.width + gap.x) - gap.x <= width;
	const treeWidth = horizontal ? deepest * (box.width + gap.x) - gap.x : Math.min(width, 480);
	const columns = Math.max(1, Math.floor((width + gap.x) / (treeWidth + gap.x)));
	const shapes = [];
	let top = 1;
	for (let i = 0; i < trees.length; i += columns) {
		const heights = trees.slice(i, i + columns).map((child, column) => {
			const x = 1 + column * (treeWidth + gap.x);
			const color = group.isCluster && child.server.slotCount > 0 ? shardColor(group, child.server) : '';
			return horizontal
				? drawHorizontal(child, x, top, color, shapes)
				: drawVertical(child, x, top, treeWidth - 2, color, shapes);
		});
		top += Math.max(...heights) + gap.y;
	}
	const height = top - gap.y + 1;
	const label = group.servers.map((server) => `${server.name}: ${describe(server)}`).join(', ');
	return svg(
		'svg.diagram',
		{ viewBox: `0 0 ${width} ${height}`, width, height, role: 'img', 'aria-label': label },
		shapes,
	);
}

// shardColor returns the CSS class for a master and its slots.
const shardColor = (group, master) =>
	'.shard-' + (group.servers.filter(({ isMaster }) => isMaster).indexOf(master) % colors);

// tree returns a server with its replicas, recursively. drawn guards against replication cycles.
function tree(group, server, drawn) {
	drawn.add(server);
	const children = group.replicas(server).filter((replica) => !drawn.has(replica));
	return { server, children: children.map((replica) => tree(group, replica, drawn)) };
}

const depth = ({ children }) => 1 + Math.max(0, ...children.map(depth));

// drawHorizontal draws replicas to the right of their master and returns the height.
function drawHorizontal({ server, children }, x, top, color, shapes) {
	let height = 0;
	const middles = children.map((child) => {
		const used = drawHorizontal(child, x + box.width + gap.x, top + height, color, shapes);
		const middle = top + height + used / 2;
		height += used + gap.y;
		return middle;
	});
	height = Math.max(height - gap.y, box.height);
	const middle = top + height / 2;
	children.forEach((child, i) => {
		const from = x + box.width;
		const half = from + gap.x / 2;
		shapes.push(
			link(
				child.server,
				`M${from} ${middle}C${half} ${middle} ${half} ${middles[i]} ${from + gap.x} ${middles[i]}`,
			),
		);
	});
	shapes.push(card(server, x, middle - box.height / 2, box.width, color));
	return height;
}

function drawVertical({ server, children }, x, top, width, color, shapes) {
	let height = box.height;
	for (const child of children) {
		const y = top + height + gap.y;
		shapes.push(link(child.server, `M${x + indent / 2} ${top + box.height}V${y + box.height / 2}H${x + indent}`));
		height += gap.y + drawVertical(child, x + indent, y, width - indent, color, shapes);
	}
	shapes.push(card(server, x, top, width, color));
	return height;
}

const link = (replica, d) => svg('path.link.' + state(replica), { d });

// shorten fits a long host name into a box of the given width. It keeps the end, which has the port.
function shorten(name, width) {
	const fitting = Math.floor((width - namePadding) / charWidth);
	return name.length > fitting ? name.slice(0, fitting - 7) + '…' + name.slice(-6) : name;
}

function card(server, x, y, width, color) {
	return svg(
		'g.server.' + state(server),
		{ transform: `translate(${x} ${y})` },
		svg('rect.box', { width, height: box.height, rx: 8 }),
		color && svg('rect.shard' + color, { x: 6, y: 8, width: 4, height: box.height - 16, rx: 2 }),
		svg('circle', { cx: width - 16, cy: 20, r: 4.5 }),
		svg('text.name', { x: 20, y: 25 }, shorten(server.name, width)),
		svg('title', server.name),
		svg('text.about', { x: 20, y: 44 }, describe(server)),
	);
}

// slotBar shows the owner of each of the 16384 slots. Unassigned slots appear as gaps.
function slotBar(group) {
	const ranges = group.servers.flatMap((master) => master.slots.map(([first, last]) => ({ master, first, last })));
	return h(
		'div.slots',
		svg(
			'svg',
			{ viewBox: '0 0 16384 10', preserveAspectRatio: 'none', role: 'img', 'aria-label': 'Slots of the masters' },
			ranges.map(({ master, first, last }) =>
				svg(
					'rect' + shardColor(group, master),
					{ x: first, width: last - first + 1, height: 10 },
					svg('title', `${first}–${last}: ${master.name}`),
				),
			),
		),
		h('div.muted', h('span', '0'), h('span', 'slots'), h('span', '16383')),
	);
}
