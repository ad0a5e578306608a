// Redis strings as text or with escapes such as \x00, and the switch between the two that all editors share.

import { Bytes, displayName } from './api.js';
import { h } from './ui.js';

// What text does not show. Line feeds, tabs, and the characters that join emoji are left out.
const hidden = /(?![\n\t \u200d\ufe0f])[\p{Cc}\p{Z}\p{Default_Ignorable_Code_Point}]|^ | $/u;

export const needsEscapes = (value) => value instanceof Bytes || hidden.test(value);

// withEscapes is like displayName, but keeps the lines of a text and their indentation.
export const withEscapes = (value) =>
	displayName(value)
		.replace(/(?<!^)\\x20(?!$)/g, ' ')
		.replaceAll('\\x0a', value instanceof Bytes ? '$&' : '\n');

// printable renders a string, and marks the use of escapes.
export const printable = (value) =>
	needsEscapes(value) ? [h('span.type', 'escapes'), ' ', withEscapes(value)] : String(value);

// fits reports whether a field can hold a value as text.
const fits = (control, value) =>
	typeof value === 'string' && !/[\0-\x08\x0b-\x1f\x7f]/.test(value) && (control.rows || !value.includes('\n'));

// EscapeSwitch is a checkbox, el, that decides for some fields whether they hold text or escapes. It starts with
// escapes if an initial value needs them.
export class EscapeSwitch {
	#initial = new Map(); // values by field
	#isOn = false;
	#box = h('input', { type: 'checkbox', name: 'escapes', onchange: () => this.#turn(this.#box.checked) });
	#note = h('span.muted', { role: 'status' });
	el = h('label', this.#box, ' Escapes such as \\x00 ', this.#note);

	// add puts an input or a textarea under the switch, and returns it.
	/** @param {Key} value */
	add(control, value = '') {
		this.#initial.set(control, value);
		this.write(control, value);
		control.defaultValue = control.value;
		return control;
	}

	write(control, value) {
		if (needsEscapes(value) || !fits(control, value)) {
			this.#turn(true);
		}
		control.value = this.#format(control, value);
	}

	read(control) {
		return this.#isOn ? Bytes.parse(control.value).simplify() : control.value;
	}

	#format(control, value) {
		return !this.#isOn ? value : control.rows ? withEscapes(value) : displayName(value);
	}

	// turn changes the notation of all fields, and never their bytes.
	#turn(on) {
		const fields = [...this.#initial].map(([control, initial]) => [control, initial, this.read(control)]);
		this.#isOn = this.#box.checked = on || !fields.every(([control, , value]) => fits(control, value));
		this.#note.textContent = on === this.#isOn ? '' : '(these bytes cannot be edited as text)';
		for (const [control, initial, value] of fields) {
			control.defaultValue = this.#format(control, initial);
			control.value = this.#format(control, value);
		}
	}
}
