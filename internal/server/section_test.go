package server_test

import (
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server"
	"vermilion/internal/server/engine/dataset"
	"vermilion/internal/server/servertest"
)

// motto is a dataset.Section that no other code knows of. It consists of one string.
type motto struct{ text atomic.Value }

func (m *motto) String() string {
	text, _ := m.text.Load().(string)
	return text
}

func (m *motto) register(srv *server.Server) { srv.Hooks.Sections = append(srv.Hooks.Sections, m) }

func (m *motto) Save(info *rdb.Info) {
	info.Aux = append(info.Aux, rdb.AuxField{Name: "motto", Value: m.String()})
}

func (m *motto) AppendCommands(dst []byte) []byte {
	if m.String() == "" {
		return dst
	}
	return resp.AppendCommand(dst, "MOTTO", m.String())
}

func (m *motto) Clear() { m.text.Store("") }

func (m *motto) Load(r dataset.Record) (ok bool, err error) {
	if r.Name == "motto" {
		m.text.Store(r.Value)
	}
	return r.Name == "motto", nil
}

func (m *motto) Stage() dataset.Staged { return &stagedMotto{live: m} }

type stagedMotto struct {
	motto
	live *motto
}

func (s *stagedMotto) Commit() { s.live.text.Store(s.String()) }

// TestSectionTravelsWithTheDataset checks that registering a section is enough for it to survive a restart, a full
// synchronization, and the transfer of a Raft snapshot.
func TestSectionTravelsWithTheDataset(t *testing.T) {
	const text = "your data is safe here"
	startSource := func(t *testing.T) *servertest.Server {
		var original motto
		source := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.ReplDisklessSyncDelay = 0
		}, original.register)
		original.text.Store(text)
		source.Dial().Want("save", "OK")
		return source
	}
	savedFile := func(t *testing.T) (copyFile func(*server.Server)) {
		source := startSource(t)
		return func(srv *server.Server) {
			data, err := os.ReadFile(filepath.Join(source.Cfg.Dir(), "dump.rdb"))
			if err == nil {
				err = os.WriteFile(filepath.Join(srv.Cfg.Dir(), "dump.rdb"), data, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}

	t.Run("restart", func(t *testing.T) {
		servertest.Run(t, func(t *testing.T) {
			var m motto
			servertest.Start(t, 1, m.register, savedFile(t))
			if m.String() != text {
				t.Errorf("got %q, want %q", m.String(), text)
			}
		})
	})
	for _, mode := range []string{"disabled", "swapdb"} {
		t.Run("full synchronization, repl-diskless-load "+mode, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				var m motto
				c := servertest.Start(t, 1, m.register).Dial()
				c.Want("config set repl-diskless-load "+mode, "OK")
				c.Want("replicaof 127.0.0.1 "+strconv.Itoa(startSource(t).Cfg.Port), "OK")
				c.Await("the motto", func() bool { return m.String() == text })
			})
		})
	}
	t.Run("Raft snapshot", func(t *testing.T) {
		servertest.Run(t, func(t *testing.T) {
			var mottos [3]motto
			copyFile := savedFile(t)
			nodes := servertest.StartGroup(t, func(i int, srv *server.Server) {
				mottos[i].register(srv)
				if i == 0 {
					copyFile(srv)
				}
			})
			for i, node := range nodes {
				node.Dial().Await("the motto", func() bool { return mottos[i].String() == text })
			}
		})
	})
}
