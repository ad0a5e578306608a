// Package servertest provides in-process servers and a client for the tests of package server and its subsystems.
//
// A subsystem's tests that need a whole server live next to its code, in an external test package such as
// replica_test. If the subsystem also has in-package tests, they live in its subdirectory integration instead, because
// Go would otherwise compile every package above the subsystem a second time. They import this package:
//
//	ts := servertest.Start(t, 2) // with two event loops
//	c := ts.Dial()
//	c.Want("set k v", "OK")
//	c.AwaitField("rdb_changes_since_last_save", "0")
//
// Only tests import this package. Other projects should use package redistest.
package servertest
