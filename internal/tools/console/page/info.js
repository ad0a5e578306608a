// Parsing of INFO.

// parseInfo converts a reply to INFO to an object: {redis_version: '7.2.0', used_memory: 1234, db0: {keys: 5}, ...}.
// Numeric values become numbers, and name=value lists become objects.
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

// isVermilion reports whether the server is Vermilion. Some advice differs between products.
export const isVermilion = (info) => info.vermilion_version !== undefined;

// productVersion returns the server's name and version. For Vermilion it adds the product that Vermilion emulates.
export function productVersion(info) {
	const product = info.valkey_version ? 'Valkey ' + info.valkey_version : 'Redis ' + info.redis_version;
	return isVermilion(info) ? `Vermilion ${info.vermilion_version} (compatible with ${product})` : product;
}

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

// numbered returns [n, value] for the fields name0, name1 ..., such as the databases or the replicas.
export function numbered(info, name) {
	const fields = Object.entries(info).filter(([field]) => new RegExp(`^${name}\\d+$`).test(field));
	return fields.map(([field, value]) => [Number(field.slice(name.length)), value]);
}
