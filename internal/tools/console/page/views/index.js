// The views in navigation order. See internal/tools/console/doc.go for how to add a view.

import overview from './overview.js';
import topology from './topology.js';
import keys from './keys.js';
import search from './search.js';
import memory from './memory.js';
import messages from './messages.js';
import cli from './cli.js';
import slowlog from './slowlog.js';
import latency from './latency.js';
import clients from './clients.js';
import config from './config.js';
import users from './users.js';

export const views = [
	overview,
	topology,
	keys,
	search,
	memory,
	messages,
	cli,
	slowlog,
	latency,
	clients,
	config,
	users,
];
