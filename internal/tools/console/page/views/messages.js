// The messages view: a live feed of Pub/Sub messages or new stream entries.

import { displayName, pairs, stream } from '../api.js';
import { EscapeSwitch } from '../escapes.js';
import { retryDelay } from '../refresh.js';
import { formatSecond } from '../time.js';
import { button, column, field, form, h, notice, numberColumn, plainButton, plural, select, table } from '../ui.js';
import { Nodes } from './nodes.js';
import { entryCell, valueCell } from './values/viewer.js';

const maxMessages = 500;
const maxChars = 64 << 20; // in all messages that the page keeps
const redrawInterval = 250; // in milliseconds
const channelsInterval = 3000;
const maxChannels = 500;
const initialEntries = 10; // existing stream entries shown at the start

/** @type {View} */
export default {
	name: 'messages',
	title: 'Messages',
	icon: 'message',
	needs: ['PSUBSCRIBE'],
	uses: ['PUBLISH', 'PUBSUB CHANNELS', 'PUBSUB NUMSUB', 'XREAD', 'XREVRANGE'],

	mount(el, ctx) {
		const feed = new Feed(ctx);
		const columns = h('div.columns');
		el.append(feed.el, columns);
		if (ctx.may('PUBLISH')) {
			columns.append(publisher(ctx));
		}
		if (ctx.may('PUBSUB CHANNELS') && ctx.may('PUBSUB NUMSUB')) {
			columns.append(channels(ctx.withStatus(), (channel) => feed.listen('SUBSCRIBE', channel)));
		}
	},
};

// Feed shows the messages of one source, newest first.
class Feed {
	messages = [];
	total = 0;
	chars = 0; // in messages
	lastID = ''; // of a stream
	problem = ''; // why the feed is not listening
	gap = ''; // a note on the last interruption

	/** @param {Context} ctx */
	constructor(ctx) {
		this.ctx = ctx;
		this.listening = ctx.child();
		const sources = [
			['PSUBSCRIBE', 'Channel pattern'],
			['SUBSCRIBE', 'Channel'],
			ctx.may('XREAD') && ['stream', 'Stream'],
		];
		this.source = select({ name: 'source', 'aria-label': 'Source' }, sources);
		this.escapes = new EscapeSwitch();
		this.name = h('input', { name: 'name', required: true, spellcheck: 'false', autocomplete: 'off' });
		this.state = h('span.muted', { role: 'status' }, 'Not listening.');
		this.stop = button('Stop', () => this.end(), { hidden: true });
		this.list = table(
			[
				{ title: 'Time', cell: ({ time }) => h('time', formatSecond(time)) },
				{ title: 'From', cell: ({ from }) => h('code', displayName(from)) },
				{
					title: 'Message',
					cell: ({ content }) => h('code', Array.isArray(content) ? entryCell(content) : valueCell(content)),
				},
			],
			{ label: 'Messages', empty: 'No messages yet.' },
		);
		const submit = () => this.listen(this.source.value, this.escapes.read(this.name));
		this.el = h(
			'section.card',
			form(
				'form',
				submit,
				field('Listen to', {}, this.source),
				field('Pattern or name', {}, this.escapes.add(this.name, '*')),
				this.escapes.el,
				h('button.primary', 'Listen'),
				this.stop,
			),
			this.list.el,
			h('div.actions', this.state),
		);
	}

	listen(source, name) {
		this.listening.cancel();
		const ctx = (this.listening = this.ctx.child().withStatus());
		this.source.value = source;
		this.escapes.write(this.name, name);
		Object.assign(this, { messages: [], total: 0, chars: 0, lastID: '', problem: '', gap: '' });
		this.stop.hidden = false;
		ctx.every(redrawInterval, () => this.draw(displayName(name)));
		this.follow(ctx, () => (source === 'stream' ? this.tail(ctx, name) : this.subscribe(ctx, [source, name])));
	}

	// follow calls receive again whenever it fails.
	/** @param {Context} ctx */
	async follow(ctx, receive) {
		while (!ctx.signal.aborted) {
			const error = await receive().catch((error) => error);
			this.problem = ctx.signal.aborted ? this.problem : (error?.message ?? 'The session has ended.');
			await ctx.sleep(retryDelay);
		}
	}

	end() {
		this.listening.cancel();
		this.stop.hidden = true;
		this.draw();
		this.state.textContent = `Stopped after ${plural(this.total, 'message')}.`;
	}

	// add adds a message, whose content is a string or the fields of a stream entry.
	add(time, from, content) {
		const size = [content].flat().reduce((sum, part) => sum + (part.data ?? part).length, 0);
		this.total++;
		this.dirty = true;
		this.messages.unshift({ time, from, content, size });
		for (this.chars += size; this.messages.length > (this.chars > maxChars ? 1 : maxMessages);) {
			this.chars -= this.messages.pop().size;
		}
	}

	draw(name) {
		if (this.dirty || this.total === 0) {
			this.list.show(this.messages);
			this.dirty = false;
		}
		this.state.className = this.problem ? 'error' : 'muted';
		this.state.textContent = this.problem
			? `Not listening to ${name}: ${this.problem} Trying again …`
			: `Listening to ${name}: ${plural(this.total, 'message')}. ${this.gap}`;
	}

	/** @param {Context} ctx */
	subscribe(ctx, command) {
		const onMessage = (message) => {
			if (String(message[0]).endsWith('message')) {
				this.add(Date.now(), message.at(-2), message.at(-1));
			} else if (this.problem) {
				this.gap = `Messages before ${formatSecond(Date.now())} may be missing: ${this.problem}`;
				this.problem = '';
			}
		};
		return stream(command, onMessage, ctx);
	}

	// tail shows the last entries of a stream and then follows it.
	/** @param {Context} ctx */
	async tail(ctx, key) {
		const show = (entries) => {
			entries.forEach(([id, fields]) => this.add(id.split('-')[0], id, fields));
			this.lastID = entries.at(-1)?.[0] ?? (this.lastID || '0');
			this.problem = '';
		};
		if (!this.lastID) {
			show((await ctx.run('XREVRANGE', key, '+', '-', 'COUNT', initialEntries)).reverse());
		}
		for (;;) {
			const wait = this.problem ? [] : ['BLOCK', 10000];
			const found = await ctx.run('XREAD', 'COUNT', maxMessages, ...wait, 'STREAMS', key, this.lastID);
			show(found ? pairs(found)[0][1] : []);
		}
	}
}

/** @param {Context} ctx */
function publisher(ctx) {
	const escapes = new EscapeSwitch();
	const channel = escapes.add(h('input', { name: 'channel', required: true, spellcheck: 'false' }));
	const message = escapes.add(h('input', { name: 'message', autocomplete: 'off' }));
	const send = async () => {
		const n = await ctx.run('PUBLISH', escapes.read(channel), escapes.read(message));
		notice(`${plural(n, 'client')} on this node received the message.`);
	};
	const controls = [field('Channel', {}, channel), field('Message', {}, message), escapes.el, h('button', 'Publish')];
	return h('section.card', h('h2', 'Publish'), form('form', send, controls));
}

// channels lists the channels that have subscribers on any node. listen is called with the channel that the user selects.
/** @param {Context} ctx */
function channels(ctx, listen) {
	const link = (name) => plainButton(displayName(name), () => listen(name));
	const list = table([column('Channel', ([name]) => name, link), numberColumn('Subscribers', ([, n]) => n)], {
		label: 'Channels',
		empty: 'No channels with subscribers (patterns are not listed).',
	});
	const nodes = new Nodes(ctx);
	ctx.every(channelsInterval, async () => {
		const found = (await nodes.run('PUBSUB', 'CHANNELS')).flatMap(({ reply }) => reply);
		const names = [...new Map(found.map((name) => [displayName(name), name])).values()].slice(0, maxChannels);
		const counts = names.length ? await nodes.run('PUBSUB', 'NUMSUB', ...names) : [];
		const byNode = counts.map(({ reply }) => pairs(reply));
		list.show(names.map((name, i) => [name, byNode.reduce((sum, rows) => sum + rows[i][1], 0)]).sort());
	});
	return h('section.card', h('h2', 'Channels'), ctx.status.el, nodes.errors, list.el);
}
