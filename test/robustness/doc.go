// Package robustness tests what a server does with bad input, bad clients and
// too much of everything: the table "Bad input and failure" of the design,
// and the price of connections.
//
// Where a scene has one right outcome, it is played to the real redis-server
// too, which shows that the test asks for the right thing.
//
//	VERMILION_SCALE=10 go test ./test/robustness -run 'RandomBytes|GoneWaiters'
//	VERMILION_BUILD="-race -tags invariants" go test ./test/robustness -run MixedLoad
package robustness
