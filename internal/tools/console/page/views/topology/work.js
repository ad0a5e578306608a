// The card that shows what is being done to the group: first the plan, then how far it is, then how it has ended.

import { h } from '../../ui.js';

// Work keeps its elements while only numbers change, so that a button does not vanish under the hand.
export class Work {
	constructor() {
		this.title = h('h2');
		this.text = h('p', { role: 'status' });
		this.body = h('div');
		this.bar = h('progress', { 'aria-label': 'Progress' });
		this.told = h('ul.told');
		this.buttons = h('div.actions');
		this.el = h('section.card.work', { 'aria-label': 'Work', hidden: true }, this.title, this.text, this.bar);
		this.el.append(this.body, this.told, this.buttons);
		this.stage = null;
		this.check = null;
	}

	// watch calls check after each look at the group, which is often then, until it returns true.
	watch(check) {
		this.check = check;
	}

	looked() {
		if (this.check?.()) {
			this.check = null;
		}
	}

	// end shows how the work has ended.
	end(title, text) {
		this.show({ stage: 'ended ' + title, title, text, buttons: () => [['Close', () => this.hide()]] });
		return true;
	}

	// show takes what there is to see: title, text, progress from 0 to 1 (null: none), told (messages). body() and
	// buttons() are only asked for when stage differs from that of the last time.
	show({ stage, title, text = '', progress = null, told = [], body = () => [], buttons = () => [] }) {
		this.el.hidden = false;
		this.title.textContent = title;
		this.text.setAttribute('aria-live', progress === null ? 'polite' : 'off'); // numbers that run are not for ears
		if (this.text.textContent !== text) {
			this.text.textContent = text; // else screen readers would say it again
		}
		this.bar.hidden = progress === null;
		this.bar.value = progress ?? 0;
		this.told.replaceChildren(...told.map((message) => h('li', message)));
		if (this.stage !== stage) {
			this.stage = stage;
			this.body.replaceChildren(...[body()].flat(3).filter(Boolean));
			this.buttons.replaceChildren(
				...buttons().map(([name, act, kind = '']) =>
					h('button' + kind, { type: 'button', onclick: act }, name),
				),
			);
		}
	}

	hide() {
		this.el.hidden = true;
		this.stage = null;
		this.check = null;
	}
}
