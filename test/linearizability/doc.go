// Package linearizability checks that what several clients see at once of
// blocking, transactional and plain commands, and scripts, could have been seen from a
// server that does one thing after the other, as Redis does.
//
//	seed --> plan of each client --> server (1, 2, 4 loops) --> history --> porcupine
//	                                                                          |
//	                                   model: keys, watches, queues of waiters
//
// A history is short: some 40 operations of 5 clients on 4 keys, each with the
// times at which it was sent and answered. porcupine looks for an order of the
// operations that agrees with these times and in which the model gives every
// reply that was seen.
//
// A command that may wait is two operations, because its effect may come in
// two steps: at its begin it is served or joins the queues of its keys; at its
// end it has been served by a command that changed a key, or unblocked, or
// leaves the queues because its time is up. So the model knows which client
// came first, and the order in which waiting clients are served is checked as
// well.
//
// The model itself is checked against the real server, whose histories it must
// accept.
//
// A seed fixes the plan but not the schedule, so a replay may need many attempts:
//
//	VERMILION_SCALE=100 go test ./test/linearizability -timeout 2h                 many plans
//	VERMILION_SEED=7 VERMILION_SCALE=0 go test ./test/linearizability -count 1000  one plan again and again
package linearizability
