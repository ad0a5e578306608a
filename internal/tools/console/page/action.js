// The guard that makes an action happen once, on the thing that the user has seen. ui.js runs the listener of every
// button and form through act.

import { notice } from './ui.js';

const reactionTime = 500; // milliseconds that a user needs to notice a change

const running = new Set(); // by name, because a refresh replaces the buttons
let pointer = { clientX: -1, clientY: -1 };
let aim = { label: '', clickedAt: -Infinity, movedAt: -Infinity }; // the button under the pointer
let actedAt = -Infinity; // the last click on any button

/** @param {Element} [control] */
const labelOf = (control) => control?.ariaLabel ?? control?.getAttribute('title') ?? control?.textContent;

// act runs the action of a control, unless that is still running, and shows its failure.
/**
 * @param {Element} control
 * @param {() => unknown} action
 */
export async function act(control, action) {
	const name = location.hash + ' ' + labelOf(control);
	if (running.has(name)) {
		return;
	}
	running.add(name);
	control.ariaDisabled = 'true'; // a disabled button would lose the focus
	await attempt(action);
	control.ariaDisabled = null;
	running.delete(name);
}

// attempt runs action and shows its failure as a notice.
/** @param {() => unknown} action */
export async function attempt(action) {
	try {
		await action();
	} catch (error) {
		if (error.name !== 'AbortError') {
			notice(error.message, 'bad');
		}
	}
}

/** @param {PointerEvent} event */
function followPointer(event) {
	pointer = event;
	const label = labelOf(/** @type {Element} */ (event.target).closest('button'));
	if (label !== aim.label) {
		aim = { label, clickedAt: -Infinity, movedAt: -Infinity };
	}
}

function followPage() {
	const label = labelOf(document.elementFromPoint(pointer.clientX, pointer.clientY)?.closest('button'));
	if (label !== undefined && label !== aim.label) {
		aim = { ...aim, label, movedAt: performance.now() };
	}
}

// filterClick drops the second half of a double click, and a click on a button that has just moved under the pointer.
/** @param {MouseEvent} event */
function filterClick(event) {
	if (event.detail === 0 || !(/** @type {Element} */ (event.target).closest('button'))) {
		return; // the keyboard does not aim
	}
	const isRepeat = event.detail > 1 || event.timeStamp - aim.clickedAt < reactionTime;
	if (!isRepeat && event.timeStamp - aim.movedAt >= reactionTime) {
		actedAt = aim.clickedAt = event.timeStamp;
		return;
	}
	event.preventDefault();
	event.stopPropagation();
	if (!isRepeat) {
		notice('The page changed under the pointer, so the click was ignored.', 'bad');
	}
}

addEventListener('pointermove', followPointer);
addEventListener('pointerdown', followPointer);
addEventListener('click', filterClick, { capture: true });
addEventListener('mousedown', (event) => {
	if (event.detail > 1 && event.timeStamp - actedAt < 2 * reactionTime) {
		event.preventDefault(); // it would select the text behind a dialog, which pauses the updates
	}
});
addEventListener('keydown', (event) => {
	if (event.repeat && event.key === 'Enter' && !(event.target instanceof HTMLTextAreaElement)) {
		event.preventDefault();
	}
});
new MutationObserver(followPage).observe(document.body, { childList: true, subtree: true });
