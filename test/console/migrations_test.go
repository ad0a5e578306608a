package console

import (
	"fmt"
	"testing"
)

// The topology view shows an atomic slot migration that another client started.
func TestMigrations(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	source, target := nodeID(t, nodes[0]), nodeID(t, nodes[1])
	p := open(t, nodes[0], "#/topology")
	p.sees("have no replica")
	p.await(`document.querySelector('.migrations[hidden]')`, "")
	halt(t, nodes[1]) // keeps the migration from finishing
	nodes[0].Client(t).Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "100", "199", "NODE", target)
	p.sees("100-199")
	p.sees(nodes[0].Addr + "\t" + nodes[1].Addr)
	nodes[1].Resume()

	// A real migration is too fast to observe in a given state, so the page gets canned replies from both masters.
	p.eval(fmt.Sprintf(`{
		const job = (name, slots, age, ...more) => ['name', name, 'slot_ranges', slots, 'source_node', %q,
			'target_node', %q, 'last_update_time', Math.floor(Date.now() / 1000) - age, ...more];
		const replies = [[
			job('a', '1-2 7-7', 0, 'state', 'snapshotting', 'message', '',
				'keys_total', 4000, 'keys_sent', 1000, 'bytes_sent', 3 << 20, 'time_left_ms', 61500),
			job('b', '10-19', 5, 'state', 'failed', 'message', 'no replica has the data'),
			job('c', '20-29', 3600, 'state', 'failed', 'message', 'long ago'),
			job('d', '30-39', 5, 'state', 'success', 'message', ''),
			['id', 'e', 'slots', '40-49', 'source', 'x', 'dest', 'y', 'state', 'failed', 'last_error', 'as in Redis'],
		]];
		const fetch = window.fetch;
		window.fetch = async (path, request) => request.body.includes('GETSLOTMIGRATIONS')
			? Response.json({ nodes: JSON.parse(request.body).nodes.map(() => ({ replies })) })
			: fetch(path, request);
	}; ''`, source, target))
	p.sees("snapshotting\t1,000 of 4,000\t3.0 MB\t1 min 2 s")
	p.sees("failed: no replica has the data")
	p.sees("x\ty\tfailed: as in Redis")
	if rows := p.eval(`String(document.querySelectorAll('.migrations tbody tr').length)`); rows != "3" {
		t.Errorf("%s migrations are shown, want 3:\n%s", rows, p.text())
	}
	p.checkViewports("topology-migrations")
}
