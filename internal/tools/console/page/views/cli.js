// The command line view, modeled on redis-cli.

import * as api from '../api.js';
import { button, confirm, h } from '../ui.js';

const maxOutputNodes = 2000; // scrollback, in pieces of output
const maxInputRows = 8;

// This state outlives the view, so that it is restored when the user returns.
const output = h('pre', { role: 'log', tabindex: 0, 'aria-label': 'Output' });
const history = [];
let session = null; // the session that output and history belong to
let id = ''; // identifies the command line in requests
let db = 0; // database selected on the command line
let initialDB = -1; // database selected in the header when the command line was created
let prompt = '';

/** @type {View} */
export default {
	name: 'cli',
	title: 'Command line',
	icon: 'terminal',

	mount(el, ctx) {
		if (session !== ctx.app.session) {
			({ session } = ctx.app);
			output.replaceChildren();
			history.length = 0;
			initialDB = -1;
		}
		if (initialDB !== ctx.db) {
			id = String(Math.random());
			initialDB = db = ctx.db;
		}
		const promptLabel = h('label', { for: 'line' });
		const input = h('textarea', {
			id: 'line',
			rows: 1,
			wrap: 'off',
			enterkeyhint: 'send',
			autocomplete: 'off',
			autocapitalize: 'none',
			spellcheck: 'false',
			'aria-autocomplete': 'list',
			'aria-controls': 'completions',
			onkeydown: onKeyDown,
			oninput: () => {
				close();
				showHint();
			},
		});
		const ghost = h('span.ghost', { 'aria-hidden': 'true' });
		const summary = h('p.muted');
		const completionList = h('ul', {
			id: 'completions',
			role: 'listbox',
			'aria-label': 'Completions',
			hidden: true,
		});
		const stop = button('Stop (Ctrl+C)', interrupt, { hidden: true });
		const form = h('form', promptLabel, h('div.typing', ghost, input), stop);
		el.append(h('section.card', output, form, completionList, summary));

		let running = null; // AbortController of the running line
		let isStopped = false; // the rest of the entered lines must not run
		let interrupts = 0;
		let historyIndex = history.length; // position in history
		let draft = ''; // the input before the user started to browse the history
		let lines = []; // completions, followed by the original input
		let selected = 0;
		let afterEscape = false; // after Escape, Tab moves the focus instead of completing

		// Output is batched, because messages may arrive faster than they can be rendered.
		let pendingOutput = [];
		function print(text, kind = '') {
			if (pendingOutput.push([text, kind]) === 1) {
				setTimeout(draw, 20);
			}
		}

		function draw() {
			output.append(
				...pendingOutput.slice(-maxOutputNodes).map(([text, kind]) => (kind ? h('span.' + kind, text) : text)),
			);
			pendingOutput = [];
			while (output.childNodes.length > maxOutputNodes) {
				output.firstChild.remove();
			}
			output.scrollTop = output.scrollHeight;
		}

		// submit runs each line of the input as a command. The lines after one that fails, or is declined or stopped,
		// do not run.
		function submit() {
			const entered = input.value.trimEnd().split('\n');
			close();
			input.value = '';
			showHint();
			entered.forEach((line) => line.trim() && history.at(-1) !== line && history.push(line));
			historyIndex = history.length;
			const before = interrupts;
			queue = queue.then(async () => {
				isStopped = interrupts > before;
				for (const line of entered) {
					await (isStopped || ctx.signal.aborted ? print(`(not run) ${line}\n`, 'failed') : execute(line));
				}
			});
		}

		// interrupt stops the running line, and with it the lines that were entered meanwhile.
		function interrupt() {
			interrupts++;
			running?.abort();
		}

		async function execute(line) {
			if (line.trim().toLowerCase() === 'clear') {
				output.replaceChildren();
				return;
			}
			print(prompt + line + '\n', 'typed');
			const warning = await run(line, false);
			if (warning) {
				isStopped = !(await confirm('Run this command?', warning, 'Run'));
				await (isStopped ? print('(not run)\n') : run(line, true));
			}
		}

		// run runs a line. It resolves to a warning if the line needs confirmation first.
		async function run(line, confirmed) {
			let warning = '';
			running = new AbortController();
			const controller = running;
			const stopTimer = setTimeout(() => (stop.hidden = false), 300);
			const onMessage = (part) => {
				warning = part.ask ?? warning;
				isStopped ||= part.failed;
				if (part.text) {
					print(part.text, part.text.startsWith('(error)') ? 'failed' : '');
				}
				if (part.prompt) {
					({ prompt, db } = part);
					promptLabel.textContent = prompt;
				}
			};
			try {
				await api.runLine(
					{ id, db, line, sure: confirmed },
					onMessage,
					AbortSignal.any([ctx.signal, controller.signal]),
				);
			} catch (error) {
				isStopped = true;
				if (!ctx.signal.aborted) {
					print(controller.signal.aborted ? '^C\n' : error.message + '\n', 'failed');
				}
			}
			clearTimeout(stopTimer);
			stop.hidden = true;
			running = null;
			if (controller.signal.aborted && !ctx.signal.aborted) {
				await run('', false); // the connection was reset, so fetch the new prompt
			}
			return warning;
		}

		// showHint shows the argument hint and the summary of the command being typed.
		async function showHint() {
			const line = input.value;
			ghost.replaceChildren();
			input.rows = Math.min(maxInputRows, line.split('\n').length);
			if (input.rows > 1) {
				summary.textContent = 'Press Enter to run each line as a command.';
				return;
			}
			if (!line.trim()) {
				summary.textContent = 'Press Tab to complete and ↑ for history. Type HELP <command> for help.';
				return;
			}
			const found = await api.complete({ db, line }, ctx.signal).catch(() => null);
			if (found && line === input.value) {
				const fits = input.scrollWidth <= input.clientWidth;
				ghost.replaceChildren(h('span', line), fits ? found.hint : '');
				summary.textContent = found.summary || '\u00a0';
			}
		}

		function close() {
			lines = [];
			completionList.hidden = true;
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
				selected = -1;
			}
			choose((selected + step + lines.length) % lines.length);
		}

		function choose(next) {
			selected = next;
			input.value = lines[selected];
			showHint();
			if (lines.length === 2) {
				close(); // only one completion
				return;
			}
			completionList.replaceChildren(
				...lines.slice(0, -1).map((text, i) => {
					const pick = () => {
						choose(i);
						close();
						input.focus();
					};
					return h(
						'li',
						{
							role: 'option',
							id: 'completion' + i,
							'aria-selected': String(i === selected),
							onclick: pick,
						},
						text,
					);
				}),
			);
			completionList.hidden = false;
			input.setAttribute('aria-activedescendant', 'completion' + selected);
			completionList.children[selected]?.scrollIntoView({ block: 'nearest' });
		}

		function recall(step) {
			if (historyIndex === history.length) {
				draft = input.value;
			}
			historyIndex = Math.max(0, Math.min(history.length, historyIndex + step));
			input.value = history[historyIndex] ?? draft;
			close();
			showHint();
		}

		function onKeyDown(event) {
			const selected = input.selectionStart !== input.selectionEnd || String(getSelection());
			const key = (event.ctrlKey ? 'Ctrl+' : '') + event.key;
			const tabLeaves = afterEscape;
			afterEscape = key === 'Escape';
			if (key === 'Enter' && !event.shiftKey && !event.isComposing) {
				submit();
			} else if (input.rows > 1 && /^(Tab|Arrow)/.test(key)) {
				return;
			} else if (key === 'Tab' && input.value && !tabLeaves) {
				complete(event.shiftKey ? -1 : 1);
			} else if (key === 'ArrowUp' || key === 'ArrowDown') {
				recall(key === 'ArrowUp' ? -1 : 1);
			} else if (key === 'Ctrl+c' && running) {
				interrupt();
			} else if (key === 'Ctrl+c' && !selected) {
				input.value = '';
				showHint();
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

		/** @type {Promise<unknown>} */
		let queue = run('', false); // fetches the prompt; entered lines wait for this promise
		showHint();
		draw();
		input.focus();
	},
};
