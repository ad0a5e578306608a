// Package migrate tests redis-migrate. It migrates data sets between Redis and Vermilion while clients write, and then
// compares all keys.
//
//	writer ──all kinds of commands──> source ──redis-migrate──> target
//	                                              ^ kill -9 and restart
//
// The test binary acts as redis-migrate when it is started with REDIS_MIGRATE_TEST_TOOL set.
package migrate
