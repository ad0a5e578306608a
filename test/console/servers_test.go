package console

import (
	"testing"

	"vermilion/test/oracle"
)

// Every view works with the replies of every supported server.
func TestServers(t *testing.T) {
	t.Parallel()
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true, Args: []string{
			"--slowlog-log-slower-than", "0", "--latency-monitor-threshold", "1",
		}})
		c := s.Client(t)
		c.Must(t, "SET", "greeting", "good morning")
		c.Must(t, "HSET", "user:7", "name", "Ada")
		c.Must(t, "XADD", "orders", "*", "item", "tea")
		c.Must(t, "PUBLISH", "news", "it rains")
		p := open(t, s, "#/overview")
		for _, view := range []struct{ address, shows string }{
			{"overview", "Commands per second"},
			{"topology", "online"},
			{"keys/greeting", "good morning"},
			{"keys/user%3A7", "Ada"},
			{"keys/orders", "tea"},
			{"memory", "3 keys, all measured."},
			{"messages", "Listen"},
			{"slowlog", `SET greeting "good morning"`},
			{"latency", "PUBLISH"},
			{"clients", "CLIENT LIST"},
			{"config", maxmemoryDescription},
			{"users", "+@all"},
			{"cli", s.Addr + "> "},
		} {
			p.eval(`location.hash = '#/` + view.address + `'; ''`)
			p.sees(view.shows)
			if wrong := p.eval(`document.querySelector('.notice.bad')?.textContent ?? ''`); wrong != "" {
				t.Errorf("%s: %s", view.address, wrong)
			}
		}
		p.fill("#line", "INFO server\r")
		p.sees("tcp_port:")
	})
}
