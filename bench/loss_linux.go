package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"vermilion/test/oracle"
)

const (
	lossRate       = 200              // writes per second
	lossKey        = "{b}writes"      // in slot 3300, which belongs to the first master of a cluster
	failureTimeout = 3 * time.Second  // down-after-milliseconds, cluster-node-timeout and raft-election-timeout
	partitionTime  = 10 * time.Second // how long the master is cut off
	lossPatience   = 2 * time.Minute  // limit for a deployment to form or to recover
)

// lossRow is one failure of one kind of deployment.
type lossRow struct {
	name     string
	deploy   func(*deployment) error
	before   time.Duration // how long the writer runs before the failure
	fail     func(*deployment) error
	compared bool // also measured with Redis
}

var lossRows = []lossRow{
	// At lossRate, the default save points take a snapshot every minute. A crash halfway between two is the mean case.
	{"loss/single/rdb/kill", singleServer("no"), 90 * time.Second, killMaster, false},
	{"loss/single/aof/kill", singleServer("yes"), 5 * time.Second, killMaster, false},
	{"loss/sentinel/kill", deploySentinel, 5 * time.Second, killMaster, true},
	{"loss/sentinel/partition", deploySentinel, 5 * time.Second, isolateMaster, true},
	{"loss/cluster/kill", deployCluster, 5 * time.Second, killMaster, true},
	{"loss/cluster/partition", deployCluster, 5 * time.Second, isolateMaster, true},
	{"loss/durable/kill", deployGroup, 5 * time.Second, killMaster, false},
	{"loss/durable/partition", deployGroup, 5 * time.Second, isolateMaster, false},
}

func killMaster(d *deployment) error { return d.kill() }

func isolateMaster(d *deployment) error {
	d.isolate()
	time.AfterFunc(partitionTime, d.heal)
	return nil
}

// measureLoss writes the table of acknowledged writes that are missing after a failure. Each row runs once.
func measureLoss(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	var rows string
	for _, row := range lossRows {
		if !s.wants(row.name) || s.quick {
			continue
		}
		binaries := []oracle.Binary{pair[0]}
		if row.compared {
			binaries = append(binaries, currentServers(pair[1])[0])
		}
		for _, bin := range binaries {
			acknowledged, lost, err := row.measure(bin)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", row.name, bin.Name, err)
			}
			line := fmt.Sprintf("| %s | %s | %d | %d | **%.2f** |", row.name, bin.Name, acknowledged, lost,
				float64(lost)/lossRate)
			progress("%s", line)
			rows += line + "\n"
		}
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Lost writes\n\nOne client sends %d writes per second through one failure. The failure "+
			"timeout is %v, and a partition lasts %v.\n\n"+
			"| row | server | acknowledged | lost | **seconds of writes** |\n|---|---|--:|--:|--:|\n%s",
			lossRate, failureTimeout, partitionTime, rows)
	}
	return nil
}

// measure runs a writer through the row's failure in a new deployment, and counts its writes.
func (row lossRow) measure(bin oracle.Binary) (acknowledged, lost int, err error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(dir)
	d := &deployment{bin: bin, dir: dir}
	defer d.close()
	if err := row.deploy(d); err != nil {
		return 0, 0, err
	}
	w := &steadyWriter{addrs: d.addrs}
	defer w.disconnect()
	w.writeFor(row.before)
	if w.master != d.addrs[0] {
		return 0, 0, fmt.Errorf("before the failure, the master is %q instead of %s", w.master, d.addrs[0])
	}
	if err := row.fail(d); err != nil {
		return 0, 0, err
	}
	w.writeFor(partitionTime)
	// A deposed master still has the writes that it is about to discard, so only its successor can be asked.
	for start := time.Now(); w.client == nil || (len(d.addrs) > 1 && w.master == d.addrs[0]); {
		if time.Since(start) > lossPatience {
			return 0, 0, fmt.Errorf("no new master after %v", lossPatience)
		}
		w.writeFor(time.Second)
	}
	lost, err = w.countLost()
	return len(w.acknowledged), lost, err
}

// A steadyWriter adds unique numbers to a set, one at a time. It stays on its connection until a write fails or is
// refused, and then tries the servers in turn.
type steadyWriter struct {
	addrs        []string
	current      int            // index in addrs of the server in use
	client       *oracle.Client // nil after a failure
	master       string         // address of the server that acknowledged the latest write
	sent         int
	acknowledged []string
}

// writeFor writes at lossRate. It catches up after slow replies, but not after an outage.
func (w *steadyWriter) writeFor(duration time.Duration) {
	due := time.Now()
	for end := due.Add(duration); due.Before(end); due = due.Add(time.Second / lossRate) {
		time.Sleep(time.Until(due))
		if !w.write() {
			w.disconnect()
			w.current = (w.current + 1) % len(w.addrs)
			due = time.Now()
		}
	}
}

// write sends the next number, and reports whether the server has acknowledged it.
func (w *steadyWriter) write() bool {
	if w.client == nil {
		conn, err := net.Dial("tcp", w.addrs[w.current])
		if err != nil {
			return false
		}
		w.client = oracle.NewClient(conn)
	}
	w.sent++
	value := strconv.Itoa(w.sent)
	reply, err := w.client.Do("SADD", lossKey, value)
	if err != nil || reply.IsError() {
		return false
	}
	w.master = w.addrs[w.current]
	w.acknowledged = append(w.acknowledged, value)
	return true
}

func (w *steadyWriter) disconnect() {
	if w.client != nil {
		w.client.Close()
		w.client = nil
	}
}

// countLost returns the number of acknowledged writes that the connected server does not have.
func (w *steadyWriter) countLost() (int, error) {
	reply, err := w.client.Do(append([]string{"SMISMEMBER", lossKey}, w.acknowledged...)...)
	if err != nil {
		return 0, err
	}
	if len(reply.Elems) != len(w.acknowledged) {
		return 0, fmt.Errorf("SMISMEMBER: %s", reply)
	}
	lost := 0
	for _, found := range reply.Elems {
		if string(found.Text) == "0" {
			lost++
		}
	}
	return lost, nil
}
