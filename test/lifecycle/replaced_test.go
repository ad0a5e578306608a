package lifecycle

import "testing"

// readers lists the background operations that read a server's entire data set, each with the INFO field that shows it
// running.
var readers = []struct {
	name, field string
	begin       func(c *cell)
}{
	{"BGSAVE", "rdb_bgsave_in_progress", func(c *cell) { c.control.Must(c.t, "BGSAVE") }},
	{"BGREWRITEAOF", "aof_rewrite_in_progress", func(c *cell) { c.control.Must(c.t, "BGREWRITEAOF") }},
	{"a replica's full sync", "rdb_bgsave_in_progress", (*cell).addReplica},
}

// While a replica reads its large data set in the background, a full synchronization replaces that data set with a
// small one.
func TestDataIsReplacedWhileItIsRead(t *testing.T) {
	for _, reader := range readers {
		for _, load := range []string{"swapdb", "flushdb", "disabled"} {
			t.Run(reader.name+", repl-diskless-load "+load, func(t *testing.T) {
				c := &cell{subject: &subject{t: t, dir: t.TempDir(), tcp: true, args: []string{
					"--save", "", "--repl-diskless-load", load, "--rdb-key-save-delay", "1000", "--repl-diskless-sync-delay", "0",
					"--repl-kept-copies", "0", // saving a copy would be just as slow
				}}}
				c.start()
				c.control = c.client()
				defer c.control.Close()
				c.control.Must(t, "DEBUG", "POPULATE", "300000")
				reader.begin(c)
				c.await(reader.field, "1")
				c.addMaster()
				c.control.Must(t, "REPLICAOF", "127.0.0.1", c.master.port())
				c.await("master_link_status", "up")
				c.await(reader.field, "0")
				c.keys = c.master.keys
				c.sent = c.master.sent
				c.verify()
			})
		}
	}
}
