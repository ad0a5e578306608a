// Package install is the scene in which a server is configured, started, asked and stopped.
//
// The server finds the directories that an operator makes, and is started in the first of them by relative paths:
//
//	src/redis-server    ./redis-server ../redis.conf
//	redis.conf
//	conf.d/*.conf       included by redis.conf
//	data/               "dir": the log, the dump, the file with the process's number
package install
