package compatibility

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/formats"
	"vermilion/internal/persist/rdb"
	"vermilion/test/oracle"
)

// These tests give the number of the next version to what this one could otherwise read.

const (
	latest  = release("f5128af3")
	refusal = "written by a newer Vermilion"
)

func next(f formats.Format) string { return strconv.Itoa(f.Version + 1) }

func TestServerRefusesNewerFormats(t *testing.T) {
	var snapshot bytes.Buffer
	w := rdb.NewWriter(&snapshot, rdb.WriteOptions{Version: firstWithFieldExpiry})
	w.Header(rdb.Info{Aux: []rdb.AuxField{{Name: formats.Label, Value: next(formats.RDB)}}})
	must(t, w.End())
	for _, c := range []struct {
		fixture, file, addition string
		args                    []string
	}{
		{"cluster", "dump.rdb", snapshot.String(), nil},
		{
			"aof", "appendonlydir/appendonly.aof.2.incr.aof",
			fmt.Sprintf("#%s:%s\r\n%s", formats.Label, next(formats.AOF), oracle.AppendCommand(nil, "SET", "a", "b")),
			[]string{"--appendonly", "yes"},
		},
		{
			"cluster", "nodes.conf", fmt.Sprintln("vars", formats.Label, next(formats.Nodes)),
			[]string{"--cluster-enabled", "yes"},
		},
		{
			"sentinel", "sentinel.conf", fmt.Sprintln("#", formats.Label, next(formats.Sentinel)),
			[]string{"sentinel.conf", "--sentinel"},
		},
	} {
		t.Run(filepath.Base(c.file), func(t *testing.T) {
			dir := unpack(t, latest.file(c.fixture+".zip"))
			file := filepath.Join(dir, c.file)
			text, _ := os.ReadFile(file) // the RDB file is new
			text = append(text, c.addition...)
			must(t, os.WriteFile(file, text, 0o600))
			bin := oracle.Ours(t)
			bin.Args = c.args
			s, err := oracle.Launch(bin, dir, oracle.Options{TCP: true})
			if err == nil {
				s.Kill()
				t.Fatal("the server has started")
			}
			wantParts(t, err.Error(), refusal)
			if read(t, file) != string(text) {
				t.Error("the file has changed")
			}
		})
	}
}

// The record holds no data, so a server starts without it.
func TestNewerCrashRecordIsIgnored(t *testing.T) {
	dir := t.TempDir()
	text := `{"Version":` + next(formats.CrashRecord) + `,"Replicas":1}`
	must(t, os.WriteFile(filepath.Join(dir, crashRecord), []byte(text), 0o600))
	s := launch(t, oracle.Ours(t), dir, oracle.Options{})
	oracle.Eventually(t, "the log says why", func() bool { return strings.Contains(s.Log.String(), refusal) })
}

func wantRefusal(t *testing.T, part, program string, args ...string) {
	t.Helper()
	output, err := oracle.ToolCommand(t, program, args...).CombinedOutput()
	if err == nil {
		t.Errorf("%s %q has succeeded", program, args)
	}
	wantParts(t, string(output), part)
}

func TestNewerRepositoryIsRefused(t *testing.T) {
	path := filepath.Join(unpack(t, latest.file("backup.zip")), repositoryDir)
	must(t, os.Rename(filepath.Join(path, "v1"), filepath.Join(path, "v"+next(formats.Backup))))
	wantRefusal(t, refusal, "redis-backup", "list", path)
}

func TestNewerCheckpointIsRefused(t *testing.T) {
	source, target := start(t, t.TempDir(), "--repl-diskless-sync-delay", "0"), start(t, t.TempDir())
	address := func(c *oracle.Client) string { return "127.0.0.1:" + c.Info(t, "tcp_port") }
	key, text := "redis-migrate:"+address(source), "v"+next(formats.Checkpoint)+" progress"
	target.Must(t, "SET", key, text)
	wantRefusal(t, refusal, "redis-migrate", "--once", "--replace", address(source), address(target))
	oracle.Want(t, target, text, "GET", key)
}
