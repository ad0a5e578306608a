// Package console is redis-console: one page in the browser that shows a Redis and steers it. It is a client like any
// other, of any Redis, Valkey, Sentinel or cluster; the server needs nothing for it.
//
//	 browser                            redis-console                                   server
//	page/app.js   ── GET / ──▶          page (embedded)
//	  views/*.js  ── POST /api/... ──▶  guard ──▶ session ──▶ pool of connections ──▶  as the visitor's user
//	  ctx.run()   ◀── JSON of replies ── reply.go ◀── resp.Value ◀──
//
// The server decides what a visitor may do: a session is logged in with the visitor's own name and password, and every
// command of a view runs as that user. Views are JavaScript over commands; Go is needed only for what commands cannot
// do.
//
// # Requests
//
// They are POSTs of JSON, all but the first three with the session's token in the header X-Console-Token. If there are
// several servers each has them below a path of its own, such as /orders/api/command, with sessions of its own.
//
//	POST /api/servers   -> the servers that the console shows, see target
//	POST /api/session   {commands: ["DEL", "CONFIG SET", ...], begin} -> the session: {token, user, server, db,
//	                    may: [true, false, ...], open: no password was needed}, with Sentinels also
//	                    {master, sentinels}. 401 without one; with begin only if the server wants a password
//	POST /api/login     {user, password, commands} -> the same
//	POST /api/logout    ends the session, its connections and streams
//	POST /api/reading   {on}: lets the session change nothing any more, or again
//	POST /api/command   {db, node, commands: [["GET", "k"], ...], keep, if} -> {replies: [...]}; see below
//	POST /api/scan      {db, node, cursor, pattern, type, sizes, most} -> {cursor, looked, keys, sizes}: some more of
//	                    the keys of one server
//	POST /api/each      {db, nodes: [...], commands} -> {nodes: [{replies: [...]} or {error: "..."}, ...]}
//	POST /api/export    {db, node, keys} -> text: the commands that make the keys again
//	POST /api/import    such a text, with ?db=0&replace=1 in the address -> {keys, skipped, errors}
//	POST /api/decode    {value} -> {steps: ["gzip", "msgpack"], text}: what a program has packed, see package decode
//	POST /api/stream    {db, node, command: ["MONITOR"]} -> a line of JSON per message, until the request ends
//	POST /api/line      {id, db, line, sure} -> what a command line shows, see output; id is any name for it
//	POST /api/complete  {db, line, tab} -> {hint, summary, lines}: what may follow a line, and with tab whole lines
//	POST /api/parameters -> what is known about the parameters of redis.conf
//
//	POST /api/cluster   {action, ...}: redis-cli --cluster as the visitor, see clusterRequest
//
// node is host:port of another server of the group, "" for the one that the console was started with. What goes wrong
// is told as {error: "..."} with a status of 400 and more; an error that the server replies to one of several commands
// is a reply. A change of a server that is marked as production is answered with {ask: "..."}, and happens if the
// request comes again with {sure: true}.
//
// # Changing what was seen
//
// A visitor who saves a value must not undo what another client has written since it was shown. Commands with a
// condition run only if other commands still have the replies that the visitor has seen:
//
//	{commands: [["HSET", "k", "field", "new"]],
//	 if: {key: "k", seen: [{command: ["HGET", "k", "field"], reply: ["old"]}]}}
//
// The answer is {replies: [...]} if they were run, {now: [...]} with the present replies if these are others, and
// {unsure: "NOPERM ..."} if that cannot be found out, since the server or the visitor lacks WATCH, MULTI or EXEC.
// Without a key there is no transaction: a parameter of the configuration is looked at just before it is set. In the
// page that is change.js.
//
// # Replies as JSON
//
// Arguments are strings, or {"bytes": "base64"} if they are not UTF-8. Replies keep their types:
//
//	bulk string    "text", or {"bytes": "base64"} if it is not UTF-8; {"cut": [one of these, 12345]} if it has that
//	               many bytes, and the request wanted to keep less
//	integer        12, or {"integer": "9007199254740993"} where JavaScript's numbers are not exact
//	null, bool     null, true, false
//	array          [...]
//	all others     {"status": "OK"} {"error": "ERR ..."} {"double": "1.5"} {"number": "123"} {"verbatim": "..."}
//	               {"map": [key, value, ...]} {"set": [...]} {"push": [...]}
//
// # How to add a view
//
// Write page/views/NAME.js, and name it in page/views/index.js: that line is all that the rest of the page needs. The
// view appears in the navigation if the visitor may run the commands that it needs.
//
//	import { h } from '../ui.js';
//
//	export default {
//		name: 'slowlog', title: 'Slow log', icon: 'clock',
//		needs: ['SLOWLOG GET'],    // without them the view is not shown
//		uses: ['SLOWLOG RESET'],   // ctx.may('SLOWLOG RESET') tells whether to offer that
//		mount(el, ctx) {
//			ctx.every(2000, async () => el.replaceChildren(h('pre', String(await ctx.run('SLOWLOG', 'GET')))));
//		},
//	};
//
// There is no unmount: ctx.signal is aborted when the view is left, and what was begun through ctx ends by itself. For
// listeners on document or window hand ctx.signal on. page/context.js tells what ctx has, page/ui.js which parts there
// are (tables, dialogs, buttons, numbers), and page/chart.js draws. Styles that only one view needs stand in
// page/views/NAME.css, within .view.NAME { }. Everything that comes from the server goes into the page as text, through
// h. Browsers get all styles within index.html, and all modules as one file: bundle tells which forms of import and
// export it knows.
//
// The panel of a type of value is page/views/values/TYPE.js, named in the index.js there.
//
// What commands alone cannot do is a handler in api.register, which runs as the visitor, too: session.run for commands,
// session.dial for a connection of one's own.
//
// # Changes of a cluster
//
// Package clustermanager makes them, with the console where redis-cli has its terminal:
//
//	page ── rebalance ──▶ clusterWork ──▶ Manager.Run ──▶ Review: waits for "accept" ──▶ moves slot by slot
//	     ◀─ phase, plan, how far ─┘                                         Next: "stop"? ◀──┘
//
// A run belongs to the console, not to the page: it goes on when the browser is closed, and ends before the next slot
// when the console does. What is broken off within a slot is mended by "fix".
//
// Then add the view's test: see test/console. The files are formatted by: npx prettier@3 --write internal/tools/console/page
package console
