// A command line as redis-cli has it.

import * as api from '../api.js';
import { dialog, h } from '../ui.js';

const kept = 2000; // pieces of output

// What outlives the view, so that everything is there when the visitor comes back.
const output = h('pre', { role: 'log', tabindex: 0, 'aria-label': 'Output' });
const history = [];
let session = null; // whose they are
let id = ''; // of the command line
let db = 0; // in which it is
let chosenDB = -1; // in which the page was when it began
let prompt = '';

export default {
	name: 'cli',
	title: 'Command line',
	icon: 'terminal',

	mount(el, ctx) {
		if (session !== ctx.app.session) {
			({ session } = ctx.app);
			output.replaceChildren();
			history.length = 0;
			chosenDB = -1;
		}
		if (chosenDB !== ctx.db) {
			id = String(Math.random());
			chosenDB = db = ctx.db;
		}
		const before = h('label', { for: 'line' });
		const input = h('input', {
			id: 'line',
			type: 'text',
			role: 'combobox',
			autocomplete: 'off',
			autocapitalize: 'none',
			spellcheck: 'false',
			'aria-expanded': 'false',
			'aria-controls': 'offers',
			onkeydown: press,
			oninput: () => (close(), about()),
		});
		const ghost = h('span.ghost', { 'aria-hidden': 'true' });
		const summary = h('p.muted');
		const offers = h('ul', { id: 'offers', role: 'listbox', 'aria-label': 'Completions', hidden: true });
		const stop = h('button', { type: 'button', hidden: true, onclick: () => running?.abort() }, 'Stop (Ctrl+C)');
		const form = h('form', { onsubmit: submit }, before, h('div.typing', ghost, input), stop);
		el.append(h('section.card', output, form, offers, summary));

		let running = null; // the line that runs: an AbortController
		let at = history.length; // of the history
		let draft = ''; // what was typed before the visitor went into the history
		let lines = []; // that Tab offers, what was typed last
		let offer = 0;
		let leaving = false; // the next Tab leaves the line, as Escape was before it

		// Messages may come faster than they can be drawn.
		let waiting = [];
		function print(text, kind = '') {
			if (waiting.push([text, kind]) === 1) {
				setTimeout(draw, 20);
			}
		}

		function draw() {
			output.append(...waiting.slice(-kept).map(([text, kind]) => (kind ? h('span.' + kind, text) : text)));
			waiting = [];
			while (output.childNodes.length > kept) {
				output.firstChild.remove();
			}
			output.scrollTop = output.scrollHeight;
		}

		function submit(event) {
			event.preventDefault();
			const line = input.value;
			close();
			input.value = '';
			about();
			if (line.trim() && history.at(-1) !== line) {
				history.push(line);
			}
			at = history.length;
			turn = turn.then(() => ctx.signal.aborted || execute(line));
		}

		async function execute(line) {
			if (line.trim().toLowerCase() === 'clear') {
				output.replaceChildren();
				return;
			}
			print(prompt + line + '\n', 'typed');
			const harm = await run(line, false);
			if (harm) {
				const sure = await dialog('Run this command?', h('p', harm), { action: 'Run', danger: true });
				await (sure ? run(line, true) : print('(not run)\n'));
			}
		}

		// run resolves to the harm that the line would do, if it has to be asked about.
		async function run(line, sure) {
			let harm = '';
			running = new AbortController();
			const mine = running;
			const slow = setTimeout(() => (stop.hidden = false), 300);
			const take = (part) => {
				harm = part.ask ?? harm;
				if (part.text) {
					print(part.text, part.text.startsWith('(error)') ? 'failed' : '');
				}
				if (part.prompt) {
					({ prompt, db } = part);
					before.textContent = prompt;
				}
			};
			try {
				await api.runLine({ id, db, line, sure }, take, AbortSignal.any([ctx.signal, mine.signal]));
			} catch (error) {
				if (!ctx.signal.aborted) {
					print(mine.signal.aborted ? '^C\n' : error.message + '\n', 'failed');
				}
			}
			clearTimeout(slow);
			stop.hidden = true;
			running = null;
			if (mine.signal.aborted && !ctx.signal.aborted) {
				await run('', false); // a new connection has another prompt
			}
			return harm;
		}

		// about shows what may follow, and what the command does.
		async function about() {
			const line = input.value;
			ghost.replaceChildren();
			if (!line.trim()) {
				summary.textContent = 'Tab completes, ↑ brings back what was typed, HELP and a command explains it.';
				return;
			}
			const found = await api.complete({ db, line }, ctx.signal).catch(() => null);
			if (found && line === input.value) {
				const room = input.scrollWidth <= input.clientWidth;
				ghost.replaceChildren(h('span', line), room ? found.hint : '');
				summary.textContent = found.summary || '\u00a0';
			}
		}

		function close() {
			lines = [];
			offers.hidden = true;
			input.setAttribute('aria-expanded', 'false');
			input.removeAttribute('aria-activedescendant');
		}

		async function complete(step) {
			const line = input.value;
			if (lines.length === 0) {
				const found = await api.complete({ db, line, tab: true }, ctx.signal).catch(() => null);
				if (!found?.lines?.length || line !== input.value) {
					return;
				}
				lines = [...found.lines, line];
				offer = -1;
			}
			choose((offer + step + lines.length) % lines.length);
		}

		function choose(next) {
			offer = next;
			input.value = lines[offer];
			about();
			if (lines.length === 2) {
				close(); // there is nothing to choose from
				return;
			}
			offers.replaceChildren(
				...lines.slice(0, -1).map((text, i) => {
					const pick = () => (choose(i), close(), input.focus());
					return h(
						'li',
						{ role: 'option', id: 'offer' + i, 'aria-selected': String(i === offer), onclick: pick },
						text,
					);
				}),
			);
			offers.hidden = false;
			input.setAttribute('aria-expanded', 'true');
			input.setAttribute('aria-activedescendant', 'offer' + offer);
			offers.children[offer]?.scrollIntoView({ block: 'nearest' });
		}

		function recall(step) {
			if (at === history.length) {
				draft = input.value;
			}
			at = Math.max(0, Math.min(history.length, at + step));
			input.value = history[at] ?? draft;
			close();
			about();
		}

		function press(event) {
			const selected = input.selectionStart !== input.selectionEnd || String(getSelection());
			const key = (event.ctrlKey ? 'Ctrl+' : '') + event.key;
			const leaves = leaving;
			leaving = key === 'Escape';
			if (key === 'Tab' && input.value && !leaves) {
				complete(event.shiftKey ? -1 : 1);
			} else if (key === 'ArrowUp' || key === 'ArrowDown') {
				recall(key === 'ArrowUp' ? -1 : 1);
			} else if (key === 'Ctrl+c' && running) {
				running.abort();
			} else if (key === 'Ctrl+c' && !selected) {
				input.value = '';
				about();
			} else if (key === 'Ctrl+l') {
				output.replaceChildren();
			} else if (key === 'Escape') {
				close();
				return;
			} else {
				return;
			}
			event.preventDefault();
		}

		let turn = run('', false); // which only brings the prompt; lines that are entered meanwhile wait
		about();
		draw();
		input.focus();
	},
};
