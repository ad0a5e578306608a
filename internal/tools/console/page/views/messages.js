// The messages view: a live feed of Pub/Sub messages or new stream entries.

import { pairs } from '../api.js';
import { formatSecond } from '../time.js';
import { count, field, h, notice, plural, table } from '../ui.js';

const maxMessages = 500;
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
			columns.append(channels(ctx, (channel) => feed.listen('channels', channel)));
		}
	},
};

// Feed shows the messages of one source, newest first.
class Feed {
	/** @param {Context} ctx */
	constructor(ctx) {
		this.ctx = ctx;
		this.listening = new AbortController();
		this.source = h(
			'select',
			{ name: 'source', 'aria-label': 'Source' },
			h('option', { value: 'channels' }, 'Channels'),
			ctx.may('XREAD') && h('option', { value: 'stream' }, 'Stream'),
		);
		this.name = h('input', { name: 'name', value: '*', required: true, spellcheck: 'false', autocomplete: 'off' });
		this.state = h('span.muted', { role: 'status' }, 'Not listening.');
		this.stop = h('button', { type: 'button', hidden: true, onclick: () => this.end() }, 'Stop');
		this.list = table(
			[
				{ title: 'Time', cell: ({ time }) => h('time', formatSecond(time)) },
				{ title: 'From', cell: ({ from }) => h('code', String(from)) },
				{ title: 'Message', cell: ({ text }) => h('code.long', text) },
			],
			{ label: 'Messages', empty: 'No messages yet.' },
		);
		const submit = (event) => {
			event.preventDefault();
			this.listen(this.source.value, this.name.value);
		};
		this.el = h(
			'section.card',
			h(
				'form',
				{ onsubmit: submit },
				field('Listen to', {}, this.source),
				field('Channel pattern or stream key', {}, this.name),
				h('button.primary', 'Listen'),
				this.stop,
			),
			this.list.el,
			h('div.actions', this.state),
		);
	}

	listen(source, name) {
		this.listening.abort();
		this.listening = new AbortController();
		this.source.value = source;
		this.name.value = name;
		this.messages = [];
		this.total = 0;
		this.stop.hidden = false;
		const ctx = this.ctx.withSignal(this.listening.signal);
		ctx.every(redrawInterval, () => this.draw(name));
		const follow = source === 'stream' ? this.tail(ctx, name) : this.subscribe(ctx, name);
		ctx.try(() => follow).then(() => !ctx.signal.aborted && this.end());
	}

	end() {
		this.listening.abort();
		this.stop.hidden = true;
		this.draw();
		this.state.textContent = `Stopped after ${plural(this.total, 'message')}.`;
	}

	add(time, from, text) {
		this.total++;
		this.dirty = true;
		this.messages.unshift({ time, from, text });
		this.messages.length = Math.min(this.messages.length, maxMessages);
	}

	draw(name) {
		if (this.dirty || this.total === 0) {
			this.list.show(this.messages);
			this.dirty = false;
		}
		this.state.textContent = `Listening to ${name}: ${plural(this.total, 'message')}.`;
	}

	/** @param {Context} ctx */
	subscribe(ctx, pattern) {
		return ctx.stream(['PSUBSCRIBE', pattern], (message) => {
			if (message instanceof Error) {
				throw message;
			}
			if (String(message[0]) === 'pmessage') {
				this.add(Date.now(), message[2], String(message[3]));
			}
		});
	}

	// tail shows the last entries of a stream and then follows it.
	/** @param {Context} ctx */
	async tail(ctx, key) {
		const show = (entries) => {
			for (const [id, fields] of entries) {
				const text = pairs(fields).map(([name, value]) => `${name}=${value}`);
				this.add(id.split('-')[0], id, text.join('  '));
			}
		};
		const before = await ctx.run('XREVRANGE', key, '+', '-', 'COUNT', initialEntries);
		let last = before[0]?.[0] ?? '0';
		show(before.reverse());
		while (!ctx.signal.aborted) {
			const found = await ctx.run('XREAD', 'COUNT', maxMessages, 'BLOCK', 10000, 'STREAMS', key, last);
			if (found) {
				const [[, entries]] = pairs(found);
				show(entries);
				last = entries.at(-1)[0];
			}
		}
	}
}

/** @param {Context} ctx */
function publisher(ctx) {
	const send = async (event) => {
		event.preventDefault();
		const { channel, message } = Object.fromEntries(new FormData(event.target));
		await ctx.try(async () => {
			const n = await ctx.run('PUBLISH', channel, message);
			notice(`${plural(n, 'client')} received the message.`);
		});
	};
	return h(
		'section.card',
		h('h2', 'Publish'),
		h(
			'form',
			{ onsubmit: send },
			field('Channel', { name: 'channel', required: true, spellcheck: 'false' }),
			field('Message', { name: 'message' }),
			h('button', 'Publish'),
		),
	);
}

// channels lists the channels that have subscribers. listen is called with the channel that the user selects.
/** @param {Context} ctx */
function channels(ctx, listen) {
	const list = table(
		[
			{
				title: 'Channel',
				cell: ([name]) => h('button.plain', { type: 'button', onclick: () => listen(name) }, String(name)),
				sortBy: ([name]) => String(name),
			},
			{ title: 'Subscribers', number: true, cell: ([, n]) => count(n), sortBy: ([, n]) => n },
		],
		{ label: 'Channels', empty: 'No channels with subscribers (patterns are not listed).' },
	);
	let shownRows = '';
	ctx.every(channelsInterval, async () => {
		const names = (await ctx.run('PUBSUB', 'CHANNELS')).slice(0, maxChannels);
		const rows = names.length ? pairs(await ctx.run('PUBSUB', 'NUMSUB', ...names)) : [];
		if (shownRows !== String(rows) || rows.length === 0) {
			list.show(rows);
			shownRows = String(rows);
		}
	});
	return h('section.card', h('h2', 'Channels'), list.el);
}
