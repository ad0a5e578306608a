// The card that shows a topology operation: its plan, its progress and its result.

import { button, h } from '../../ui.js';

// OperationCard reuses its elements while only numbers change, so that a button is not replaced during a click.
export class OperationCard {
	constructor() {
		this.title = h('h2');
		this.text = h('p', { role: 'status' });
		this.body = h('div');
		this.bar = h('progress', { 'aria-label': 'Progress' });
		this.messages = h('ul.job-messages');
		this.buttons = h('div.actions');
		this.el = h(
			'section.card.operation',
			{ 'aria-label': 'Operation', hidden: true },
			this.title,
			this.text,
			this.bar,
		);
		this.el.append(this.body, this.messages, this.buttons);
		this.stage = null;
		this.check = null;
		this.update = null; // keeps the text of a result true
		this.watchedAt = 0;
		this.elapsed = null; // the argument of check; null until a refresh begins
	}

	// watch calls check after each refresh of the group until it returns true. Refreshes are more frequent meanwhile.
	// A refresh that is already running is skipped, because it may describe the servers before the operation. check
	// receives the milliseconds between this call and the beginning of the refresh.
	watch(check) {
		this.check = check;
		this.watchedAt = performance.now();
		this.elapsed = null;
	}

	beforeRefresh() {
		this.elapsed = performance.now() - this.watchedAt;
	}

	afterRefresh() {
		if (this.elapsed !== null && this.check?.(this.elapsed)) {
			this.check = null;
		}
		this.update?.();
	}

	// end shows the result of the operation.
	end(title, text) {
		this.show({ stage: 'ended ' + title, title, text, buttons: () => [['Close', () => this.hide()]] });
		return true;
	}

	// endWithNew is end for an operation that has given a node a role. hasRole reports whether the node still has it.
	endWithNew(title, role, host, hasRole) {
		const lost = `${host} took over, but is no longer the ${role} or does not respond.`;
		const update = () => {
			this.end(title, hasRole() ? `Done: ${host} is the ${role}.` : lost);
			this.update = update;
		};
		update();
		return true;
	}

	// show updates the card. progress is between 0 and 1, or null for no progress bar. body and buttons are called only
	// when stage has changed.
	show({ stage, title, text = '', progress = null, messages = [], body = () => [], buttons = () => [] }) {
		this.el.hidden = false;
		this.update = null;
		this.title.textContent = title;
		this.text.setAttribute('aria-live', progress === null ? 'polite' : 'off'); // do not announce running counters
		if (this.text.textContent !== text) {
			this.text.textContent = text; // only on a change, or screen readers repeat it
		}
		this.bar.hidden = progress === null;
		this.bar.value = progress ?? 0;
		this.messages.replaceChildren(...messages.map((message) => h('li', message)));
		if (this.stage !== stage) {
			this.stage = stage;
			this.body.replaceChildren(...[body()].flat(3).filter(Boolean));
			this.buttons.replaceChildren(...buttons().map(([name, act, kind]) => button(name, act, { class: kind })));
		}
	}

	hide() {
		this.el.hidden = true;
		this.stage = this.check = this.update = null;
	}
}
