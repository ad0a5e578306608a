// Package directory tests that a start gives an operator the intended data, whatever has been done to the server and
// its files before. It plays sequences of actions, and compares the results with a model that knows what was done.
//
//	VERMILION_SCALE=1 go test -C test ./directory -run EverySequence -timeout 0    all sequences of up to four actions
//	VERMILION_SCALE=1 go test -C test ./directory -run RealFiles -timeout 0        200, also on Redis
package directory
