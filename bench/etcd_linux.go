package main

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// etcdRow is one comparison of a group with three nodes of etcd.
type etcdRow struct {
	name          string
	clients, size int
}

var etcdRows = []etcdRow{
	{"durable/etcd/C1", 1, 100},
	{"durable/etcd/C50", 50, 100},
	{"durable/etcd/C50/4KB", 50, 4096},
}

// writeTarget is the leader of a group or of etcd.
type writeTarget struct {
	pid     int
	connect func() (writer, error)
}

// writer is the connection of one client.
type writer struct {
	put   func(key string, value []byte) error
	close func()
}

// measureEtcd writes the table that compares the durable mode with etcd, if that is in PATH.
func measureEtcd(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	rows := slices.DeleteFunc(slices.Clone(etcdRows), func(row etcdRow) bool { return !s.wants(row.name) })
	if len(rows) == 0 || s.quick {
		return nil
	}
	version, err := exec.Command("etcd", "--version").Output()
	if err != nil {
		progress("skipping the rows durable/etcd/: %v", err)
		return nil
	}
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	group, err := grouptest.Create(dir, grouptest.Options{Binary: pair[0], ElectionTimeout: time.Second})
	if err != nil {
		return err
	}
	defer group.Close()
	var etcd etcdCluster
	defer etcd.stop()
	if err := etcd.start(dir); err != nil {
		return fmt.Errorf("starting etcd: %w", err)
	}
	firstLine, _, _ := strings.Cut(string(version), "\n")
	fmt.Fprintf(w, "\n## The durable mode and etcd\n\nMedians of %d rounds; %s. Each cell has the group's figure, "+
		"etcd's, and their ratio.\n\n| row | writes/s | median ms | leader's CPU us |\n|---|--:|--:|--:|\n",
		s.rounds, firstLine)
	leaders := [2]func() (writeTarget, error){func() (writeTarget, error) { return groupLeader(group) }, etcd.leader}
	for _, row := range rows {
		line, err := row.measure(leaders, s.rounds)
		if err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		progress("%s", line)
		fmt.Fprintln(w, line)
	}
	return nil
}

func (row etcdRow) measure(leaders [2]func() (writeTarget, error), rounds int) (string, error) {
	var columns [3][2][]float64 // by figure and server
	for round := range rounds {
		for _, server := range []int{round % 2, 1 - round%2} {
			target, err := leaders[server]()
			if err != nil {
				return "", err
			}
			figures, err := row.drive(target)
			if err != nil {
				return "", err
			}
			for i, figure := range figures {
				columns[i][server] = append(columns[i][server], figure)
			}
		}
	}
	line := "| " + row.name + " |"
	for _, column := range columns {
		ours, theirs := median(column[0]), median(column[1])
		line += fmt.Sprintf(" %s / %s = **%.2f** |", formatFigure(ours), formatFigure(theirs), ours/theirs)
	}
	return line, nil
}

// drive writes for two seconds. It returns the writes per second, their median time in ms, and the leader's CPU time
// per write in us.
func (row etcdRow) drive(target writeTarget) (figures [3]float64, err error) {
	const duration = 2 * time.Second
	before, err := cpuTime(target.pid)
	if err != nil {
		return figures, err
	}
	times, errs := make([][]float64, row.clients), make([]error, row.clients)
	var running sync.WaitGroup
	start := time.Now()
	for i := range row.clients {
		running.Go(func() { times[i], errs[i] = row.repeatWrites(target, i, duration) })
	}
	running.Wait()
	elapsed := time.Since(start)
	after, err := cpuTime(target.pid)
	if err := errors.Join(append(errs, err)...); err != nil {
		return figures, err
	}
	all := slices.Concat(times...)
	writes := float64(len(all))
	return [3]float64{writes / elapsed.Seconds(), median(all), 1000 * milliseconds(after-before) / writes}, nil
}

// repeatWrites writes a random value to the keys of one client, and returns the time of each write in ms.
func (row etcdRow) repeatWrites(target writeTarget, client int, duration time.Duration) (times []float64, err error) {
	const keysPerClient = 300
	w, err := target.connect()
	if err != nil {
		return nil, err
	}
	defer w.close()
	value := make([]byte, row.size)
	rand.Read(value)
	for start := time.Now(); time.Since(start) < duration; {
		sent := time.Now()
		if err := w.put(fmt.Sprintf("key:%d:%d", client, len(times)%keysPerClient), value); err != nil {
			return nil, err
		}
		times = append(times, milliseconds(time.Since(sent)))
	}
	return times, nil
}

func groupLeader(group *grouptest.Group) (writeTarget, error) {
	leader, err := group.Launch()
	if err != nil {
		return writeTarget{}, err
	}
	connect := func() (writer, error) {
		conn, err := net.Dial("tcp", leader.Addr)
		if err != nil {
			return writer{}, err
		}
		client := oracle.NewClient(conn)
		put := func(key string, value []byte) error {
			return roundTrip(client, oracle.AppendCommand(nil, "SET", key, string(value)), 1)
		}
		return writer{put, func() { client.Close() }}, nil
	}
	return writeTarget{leader.Process.PID(), connect}, nil
}

// etcdCluster is three processes of etcd with default settings.
type etcdCluster struct {
	processes []*exec.Cmd
	urls      []string // for clients
}

func (c *etcdCluster) start(dir string) error {
	const nodes = 3
	var urls, members []string
	for range 2 * nodes {
		port, err := oracletest.FreePort()
		if err != nil {
			return err
		}
		urls = append(urls, fmt.Sprint("http://127.0.0.1:", port))
	}
	c.urls = urls[nodes:]
	for i, url := range urls[:nodes] {
		members = append(members, fmt.Sprintf("etcd%d=%s", i, url))
	}
	for i, member := range members {
		name, peerURL, _ := strings.Cut(member, "=")
		process := exec.Command("etcd", "--name", name, "--data-dir", filepath.Join(dir, name),
			"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL,
			"--listen-client-urls", c.urls[i], "--advertise-client-urls", c.urls[i],
			"--initial-cluster", strings.Join(members, ","))
		if err := process.Start(); err != nil {
			return err
		}
		c.processes = append(c.processes, process)
	}
	return nil
}

func (c *etcdCluster) stop() {
	for _, process := range c.processes {
		_ = process.Process.Kill() // it may have ended already
		_ = process.Wait()         // reports the signal
	}
}

// leader waits until a node leads.
func (c *etcdCluster) leader() (writeTarget, error) {
	client := http.Client{Timeout: time.Second}
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(100 * time.Millisecond) {
		for i, url := range c.urls {
			response, err := client.Get(url + "/metrics")
			if err != nil {
				continue
			}
			metrics, _ := io.ReadAll(response.Body) // the next attempt follows an error
			response.Body.Close()
			if bytes.Contains(metrics, []byte("\netcd_server_is_leader 1")) {
				connect := func() (writer, error) { return connectToEtcd(url), nil }
				return writeTarget{c.processes[i].Process.Pid, connect}, nil
			}
		}
	}
	return writeTarget{}, errors.New("etcd has elected no leader")
}

// connectToEtcd returns a client of etcd's native API, which is gRPC. The JSON gateway would cost etcd more CPU time.
func connectToEtcd(url string) writer {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	client := http.Client{Transport: transport, Timeout: time.Minute}
	put := func(key string, value []byte) error {
		const headerSize = 5 // a flag for compression, and the length
		request := make([]byte, headerSize)
		request = protowire.AppendString(protowire.AppendTag(request, 1, protowire.BytesType), key)
		request = protowire.AppendBytes(protowire.AppendTag(request, 2, protowire.BytesType), value)
		binary.BigEndian.PutUint32(request[1:], uint32(len(request)-headerSize))
		response, err := client.Post(url+"/etcdserverpb.KV/Put", "application/grpc", bytes.NewReader(request))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			return err
		}
		if response.Trailer.Get("Grpc-Status") != "0" {
			return fmt.Errorf("etcd has refused a write: %v %v", response.Header, response.Trailer)
		}
		return nil
	}
	return writer{put, transport.CloseIdleConnections}
}
