// Package install tests configuring, starting, querying and stopping a server.
//
// The tests create a typical directory layout, and start the server from src with relative paths:
//
//	src/redis-server    ./redis-server ../redis.conf
//	redis.conf
//	conf.d/*.conf       included by redis.conf
//	data/               "dir": the log, the RDB file and the PID file
package install
