// Package lifecycle asks what happens in between: to a server that has not loaded its data yet, that saves, that is
// about to end, that turns into a replica. It brings real processes into each state of a server's life, has each event
// happen there, and looks at what is on disk afterwards.
//
//	data on disk ──> start ──> state, held ──> event ──> state let go ──> end ──> start ──> is all of it there?
//	                             │  a reader: a value or an error, never nothing
//	                             └─ a writer: what it was told is done has to be there
//
// Whatever the state and the event:
//
//   - what was acknowledged is there after the next start, as far as the persistence that is configured promises it;
//   - what was on disk is never replaced by less, unless the event is a command that removes data;
//   - no server crashes, and no client is answered from a part of the data.
//
// TestStarts does the same for the first moments of a process, in which nothing can be held: it touches servers at a
// random time after their start, again and again.
//
//	VERMILION_SCALE=15 go test ./test/lifecycle -run Matrix -parallel 6 -timeout 2h    all states with all events
//	VERMILION_SCALE=15 go test ./test/lifecycle -run Starts -timeout 3h                9,000 starts
package lifecycle
