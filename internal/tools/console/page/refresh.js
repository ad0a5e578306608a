// Loading and refreshing. All views use Context.every and Context.load, so they pause, report failures and recover in
// the same way.

import { formatSecond } from './time.js';
import { h, notices } from './ui.js';

const tick = 100; // milliseconds between checks whether a refresh is due
const maxPause = 10_000; // milliseconds for which selected text holds refreshes back
const maxWait = 5000; // milliseconds for which a refresh may run before its data counts as stale
export const retryDelay = 2000; // milliseconds between a failure and the next attempt

const pauseNotice = h('div.notice.paused', 'Updates are paused for a few seconds, so that you can copy the text.');
let requests = 0; // calls of refreshNow
let pauseTimer;

// refreshNow makes all refreshes due at once. Call it after a write.
export const refreshNow = () => void requests++;

// A refresh replaces elements, which would discard the selection, or a click that has begun.
const isPaused = () => document.hidden || pauseNotice.isConnected || document.querySelector('main:active') !== null;

document.addEventListener('selectionchange', () => {
	const selection = getSelection();
	clearTimeout(pauseTimer);
	if (!selection.isCollapsed && document.querySelector('main').contains(selection.anchorNode)) {
		notices().append(pauseNotice);
		pauseTimer = setTimeout(() => pauseNotice.remove(), maxPause);
	} else {
		pauseNotice.remove();
	}
});

// Status is the line that marks a panel as loading, current, stale or failed. It shows the worst state of the
// panel's loads. While a view is loading or failed, its elements with the class "data" are hidden.
export class Status {
	el = h('p.status');
	/** @type {Set<{updatedAt?: number, problem?: string}>} */
	loads = new Set();
	resets = 0;

	// reset disowns what has been loaded. Call it when the panel turns to something else, such as another node.
	reset() {
		this.resets++;
		this.loads.forEach((load) => Object.assign(load, { updatedAt: undefined, problem: '' }));
		this.show();
		refreshNow();
	}

	show() {
		const [state, text] = this.#describe([...this.loads]);
		this.el.dataset.state = state;
		this.el.ariaLive = state === 'current' ? 'off' : 'polite';
		if (this.el.textContent !== text) {
			this.el.textContent = text;
		}
	}

	#describe(loads) {
		const failing = loads.filter(({ problem }) => problem);
		const { problem, updatedAt } = failing.find(({ updatedAt }) => !updatedAt) ?? failing[0] ?? {};
		if (problem) {
			const start = updatedAt ? `Not updated since ${formatSecond(updatedAt)}` : 'Loading failed';
			return [updatedAt ? 'stale' : 'failed', `${start}: ${problem.replace(/\.?$/, '.')} Trying again …`];
		}
		const oldest = Math.min(...loads.map(({ updatedAt }) => updatedAt));
		return isNaN(oldest) ? ['loading', 'Loading …'] : ['current', loads[0] ? 'As of ' + formatSecond(oldest) : ''];
	}
}

// repeat implements Context.every, and without a period Context.load.
/**
 * @param {Context} ctx
 * @param {() => unknown} action
 * @param {() => number} [period]
 */
export async function repeat({ signal, status }, action, period) {
	const load = { updatedAt: undefined, problem: '' };
	const report = (changes) => {
		Object.assign(load, changes);
		status.loads[signal.aborted ? 'delete' : 'add'](load);
		status.show();
	};
	signal.addEventListener('abort', () => report({}));
	report({});
	while (!signal.aborted) {
		const [served, { resets }] = [requests, status];
		const timer = setTimeout(() => load.updatedAt && report({ problem: 'The server is slow.' }), maxWait);
		let result;
		try {
			await action();
			result = { updatedAt: Date.now(), problem: '' };
		} catch (error) {
			result = { problem: error.message };
		}
		clearTimeout(timer);
		report(resets === status.resets ? result : {});
		if (!period && !result.problem) {
			return;
		}
		const end = performance.now();
		const isDue = () => performance.now() - end >= (result.problem ? retryDelay : period()) && !isPaused();
		do {
			await new Promise((resolve) => setTimeout(resolve, tick));
		} while (!signal.aborted && requests === served && !isDue());
	}
}
