// Package clustermanager tests Vermilion's redis-cli --cluster. The tests create and modify a cluster of Redis servers,
// and compare the tool's reports with those of Redis's own redis-cli.
//
// Gossip propagates at an unpredictable speed, so the tests poll for each expected state instead of assuming a delay.
package clustermanager
