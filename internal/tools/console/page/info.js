// INFO as an object.

// parseInfo reads the reply to INFO: {redis_version: '7.2.0', used_memory: 1234, db0: {keys: 5, expires: 0}, ...}.
// Numbers are numbers, and lists of name=value are objects.
export function parseInfo(text) {
	const info = {};
	for (const line of text.split('\r\n')) {
		const colon = line.indexOf(':');
		if (colon > 0 && line[0] !== '#') {
			info[line.slice(0, colon)] = parseValue(line.slice(colon + 1));
		}
	}
	return info;
}

// isVermilion says whether a server is ours: some advice is true for it alone, and some for all others.
export const isVermilion = (info) => info.monotonic_clock === 'Go runtime';

function parseValue(text) {
	if (/^-?\d+(\.\d+)?$/.test(text)) {
		return Number(text);
	}
	if (/^\w+=[^=,]*,/.test(text)) {
		return Object.fromEntries(
			text
				.split(',')
				.map((pair) => pair.split('='))
				.map(([name, value]) => [name, parseValue(value ?? '')]),
		);
	}
	return text;
}

// numbered returns the fields name0, name1 ... with their numbers: the databases, the replicas.
export function numbered(info, name) {
	const fields = Object.entries(info).filter(([field]) => new RegExp(`^${name}\\d+$`).test(field));
	return fields.map(([field, value]) => [Number(field.slice(name.length)), value]);
}
