// Package console implements redis-console, a web UI for monitoring and managing Redis-compatible servers. It is an
// ordinary client of a standalone server, a Sentinel deployment, a Raft group or a cluster, and needs no support from
// the server.
//
//	 browser                            redis-console                                 server
//	page/app.js   ── GET / ──▶          embedded static files
//	  views/*.js  ── POST /api/... ──▶  guard ──▶ session ──▶ connection pool ──▶  commands run as the user
//	  ctx.run()   ◀── replies as JSON ── reply.go ◀── resp.Value ◀──
//
// The page is a single-page application of plain ES modules, without a framework or a build step. Views send Redis
// commands and render the replies; Go handlers exist only where commands are not enough. Authorization is left to the
// server's ACL: each session logs in with the user's own credentials, and every command runs as that user.
//
// # HTTP API
//
// All requests are POSTs with a JSON body. All but the first three below need the session's CSRF token in the header
// X-Console-Token. With several servers, each has its own sessions and its own path, such as /orders/api/command.
//
//	/api/servers     -> the list of servers; see target
//	/api/session     {commands: ["DEL", "CONFIG SET", ...], begin} -> {token, user, server, db, may, open, reading,
//	                 fixed}, plus {master, sentinels} with Sentinels, or {raft} with the name of a Raft group.
//	                 "may" holds one boolean for each command.
//	                 "open" is true if no password was needed. "reading" is true in read-only mode, and "fixed" is
//	                 true if that mode cannot be turned off. Without a session the status is 401, unless "begin" is
//	                 set and the server needs no password.
//	/api/login       {user, password, commands} -> as /api/session
//	/api/logout      ends the session and closes its connections and streams
//	/api/reading     {on} turns read-only mode on or off
//	/api/rights      {commands, key} -> {may}: the permissions for one key
//	/api/command     {db, node, commands: [["GET", "k"], ...], keep, if} -> {replies: [...]}
//	/api/each        {db, nodes: [...], commands} -> {nodes: [{replies: [...]} or {error: "..."}, ...]}
//	                 For a node that checkHost or allowList rules out, the entry is {refused: "..."}.
//	/api/scan        {db, node, cursor, pattern, type, most} -> {cursor, looked, keys}: the next keys.
//	                 The scan stops once it has found "most" keys. "looked" estimates how many keys were examined.
//	/api/export      {db, node, keys} -> a RESTORE command for each key, and a last line "# {keys, inexact, error}"
//	/api/import      an exported file as the body, with ?db=0&replace=1 -> {keys, skipped, expired, failed, errors}
//	/api/decode      {value} -> {steps: ["gzip", "msgpack"], text}; see package decode
//	/api/stream      {db, node, command: ["MONITOR"]} -> one line of JSON per message, until the request is canceled
//	/api/line        {id, db, line, sure} -> the output of a command line; see output. The page chooses "id".
//	/api/complete    {db, line, tab} -> {hint, summary, lines}: argument hint and completions
//	/api/parameters  -> descriptions of the parameters of redis.conf
//	/api/cluster     {action, ...} runs redis-cli --cluster as the user; see clusterRequest
//
// "node" is the host:port of another node in the same cluster or replication group, or "" for the configured server.
// In a Raft group, "" is the current leader; see session.route.
// A failed request returns {error: "..."} with a status of 400 or above; an error reply to a command is an ordinary
// reply. If a server has the option "production", a write to it returns a confirmation question as {ask: "..."}, and
// runs only when the request is repeated with {sure: true}.
//
// # Conditional writes
//
// Saving a value must not overwrite a change that another client made after the value was displayed. A request can
// therefore carry a condition, which lists read commands and their expected replies (optimistic locking with WATCH):
//
//	{commands: [["HSET", "k", "field", "new"]],
//	 if: {key: "k", seen: [{command: ["HGET", "k", "field"], reply: ["old"]}]}}
//
// The response is {replies: [...]} if the commands ran, or {now: [...]} with the current replies if they differ. It is
// {unsure: "NOPERM ..."} if the condition cannot be checked because WATCH, MULTI or EXEC is unavailable to the user.
// A condition without a key, as for a configuration parameter, is checked just before the write and is not atomic.
// With "keep", an expected reply may be a truncated string. page/checked-write.js is the client side.
//
// # Replies as JSON
//
// Arguments are strings, or {"bytes": "base64"} if they are not valid UTF-8. Replies keep their RESP types:
//
//	bulk string    "text", or {"bytes": "base64"}; {"cut": [prefix, total length]} if it is longer than "keep"
//	integer        12, or {"integer": "9007199254740993"} outside JavaScript's safe range
//	null, bool     null, true, false
//	array          [...]
//	all others     {"status": "OK"} {"error": "ERR ..."} {"double": "1.5"} {"number": "123"} {"verbatim": "..."}
//	               {"map": [key, value, ...]} {"set": [...]} {"push": [...]}
//
// # Cluster operations
//
// Package clustermanager performs the operations, and reports to the console instead of a terminal:
//
//	page ── rebalance ──▶ clusterJobs ──▶ plan ──▶ wait for "accept" ──▶ move one slot at a time, until "stop"
//	     ◀─ phase, plan, progress ─┘
//
// A job belongs to the console process, so it continues when the browser is closed. When the console shuts down, the
// job stops before the next slot. The "fix" action repairs a slot whose migration was interrupted.
//
// # Limits and rare cases
//
//   - Logins: without --proxy, all users behind a proxy share one limit on wrong passwords. --name prevents DNS
//     rebinding. If the user's ACL denies the database in the URL, the first allowed database opens. The
//     entries of --allow may have ports. The systemd service cannot read the server's data or logs.
//   - Buttons act once on a double click, and ignore a click for half a second after they have moved under the pointer.
//   - Memory splits names at any of ":/._|#", or at "-" if a name has none of these. It says if it has left out keys
//     that the user may not read. Cold values count as they would in memory, and can also be ranked by resident size.
//     It estimates keys with more than 20,000 elements, and shows the 50 largest prefixes of each level and the 10
//     largest members of a row. Beyond 100,000 prefixes, it forgets the smallest.
//   - The share of a hot key is of the command time of all masters. HOTKEYS counts a name in all databases together,
//     and the view lists the names that exist in the selected one.
//   - Messages renews a lost subscription, with a note on the gap.
//   - An edit in a JSON tree changes only that value. No edit recreates a deleted key or element, and switching the
//     escapes never changes the bytes. If saving fails, the dialog returns with its input. Deleting an element by a
//     long name loads it, which is limited to 64 MB.
//   - Bulk actions estimates sizes from at most 1,000 keys. It asks for a new count after a restart, a failover or a
//     slot migration. An export includes consumer groups and compaction rules.
//   - An import may build a key from adjacent lines, of which the last must end with a line break. Such a key is
//     written as NAME:importing:..., and renamed if it is complete. That needs RENAME, RENAMENX, UNLINK, and the
//     command that counts its elements, such as LLEN.
//   - Search completes field names after "@", and lists the syntax on the down arrow. Queries use dialect 2, or 3 for
//     JSON. A new index gets its proposed fields from a sample of keys, with vectors as FLOAT32 and the cosine
//     distance.
//   - On the command line, Ctrl+C also discards the commands that were entered meanwhile, and Esc followed by Tab
//     leaves the field. Each pasted line is a command. If one fails, is declined or is stopped, the rest do not run.
//   - Configuration says where a change applies, and whether it lasts. An option on the server's command line overrides
//     a saved file, and Redis and Valkey do not tell which those are. In a durable cluster, a group's setting can go to
//     all shards or to one.
//   - Users needs INFO, and ROLE or CLUSTER NODES, to find the nodes. It can copy one node's version of a user to all.
//     Accounts lists the 100 busiest users.
//   - Seeing the slot migrations of other tools needs CLUSTER GETSLOTMIGRATIONS or CLUSTER MIGRATION. The shard that
//     the console was started with cannot be removed.
//   - In a Raft group, the views keep working while the configured node is down, once a user has logged in. A user who
//     may run neither RAFT STATUS nor INFO may have to log in again after a failover. The password goes to an added
//     node only if that is allowed, and has authenticated to the group. RAFT RECOVER has no button, because it can lose
//     acknowledged writes.
//
// # Adding a view
//
// Write page/views/NAME.js and list it in page/views/index.js. The view appears in the navigation if the user may run
// the commands listed in "needs".
//
//	import { h } from '../ui.js';
//
//	/** @type {View} */
//	export default {
//		name: 'slowlog', title: 'Slow log', icon: 'clock',
//		needs: ['SLOWLOG GET'],    // required commands
//		uses: ['SLOWLOG RESET'],   // optional commands; test them with ctx.may('SLOWLOG RESET')
//		mount(el, ctx) {
//			ctx.every(2000, async () => el.replaceChildren(h('pre', String(await ctx.run('SLOWLOG', 'GET')))));
//		},
//	};
//
// There is no unmount hook. Leaving the view aborts ctx.signal, which cancels everything started through ctx; pass the
// signal to any listener on document or window. page/context.js documents ctx, page/refresh.js runs ctx.every,
// page/ui.js has the tables, dialogs and number formats, page/time.js has the date format, and page/chart.js has the
// charts. Styles for one view go in page/views/NAME.css, inside .view.NAME { }. To prevent cross-site scripting, insert
// data from the server only as text, through the helper h.
//
// Three mechanisms serve all views, so a view needs no error handling of its own:
//
//   - decode in page/api.js throws an error reply, so no value is one. ctx.runOptional tolerates a command that is
//     unknown or denied, and ctx.settle keeps errors apart from replies.
//   - page/action.js runs the listener of every button and form. It ignores repeats and shows what the listener throws.
//     A listener must return its promise.
//   - ctx.every and ctx.load repeat what fails, and keep the panel's status line up to date.
//
// The editor for a data type is page/views/values/TYPE.js, listed in the index.js of that folder.
//
// A feature that commands alone cannot provide gets a handler in api.register. Handlers also run as the user: call
// session.run for commands, or session.dial for a dedicated connection.
//
// Add a test for the view in test/console. Check the types, of which page.d.ts declares the shared ones, and format
// the files with
//
//	test/console/typecheck
//	npx prettier@3 --write internal/tools/console/page
package console
