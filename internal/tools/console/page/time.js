// Dates and times. The page writes all of them as 2025-01-31 14:00:00, in the browser's time zone and regardless of its
// language, so that times from different views can be compared and pasted into a filter.

// formatTime formats Unix milliseconds, with the fraction of a second if there is one. A timestamp that is too large
// for a date stays a number.
export function formatTime(timestamp) {
	const at = Math.round(Number(timestamp));
	const local = new Date(at - new Date(at).getTimezoneOffset() * 60_000);
	if (local.getFullYear() < 9999) {
		const text = local.toISOString();
		return text.replace('T', ' ').replace(/(\.000)?Z/, '');
	}
	return `${timestamp}`;
}

// parseTime is the inverse of formatTime. It returns undefined for an empty text.
export function parseTime(text) {
	const at = /^\d+$/.test(text) ? Number(text) : Date.parse(text.includes(':') ? text : text + ' 00:00');
	if (text && isNaN(at)) {
		throw new Error(`${text} is neither a time such as 2025-01-31 14:00 nor a timestamp.`);
	}
	return text ? Math.max(at, 0) : undefined;
}

// formatSecond is like formatTime, without the fraction.
export const formatSecond = (timestamp) => formatTime(timestamp).split('.')[0];

// today returns the current date.
export const today = () => formatTime(Date.now()).slice(0, 10);
