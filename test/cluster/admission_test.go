package cluster

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/clustertest"
	"vermilion/test/world"
)

var withPassword = []string{"--requirepass", "secret", "--masterauth", "secret"}

func sendMeet(to, about *clustertest.Node) {
	to.Must("CLUSTER", "MEET", about.IP(), strconv.Itoa(about.Port))
}

// An operator of a test cluster mistypes an address.
func TestStrangerTakesNoSlots(t *testing.T) {
	for name, args := range map[string][]string{
		"no password":       nil,
		"another password":  {"--requirepass", "other"},
		"an application's":  {"--requirepass", "of-app"},
		"a disabled user's": {"--requirepass", "of-former"},
		"a replica's":       {"--masterauth", "of-replica"},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				c := clustertest.New(t, w, withPassword...)
				c.Form(2, 0)
				member := c.Masters[0]
				member.Run("SET b 1", "ACL SETUSER app on >of-app ~* +get", "ACL SETUSER former off >of-former +@all",
					"ACL SETUSER replica on >of-replica +psync", "CONFIG SET masterauth of-replica")
				stranger := clustertest.New(t, w, args...).StartNode("stranger")
				stranger.Run("CLUSTER SET-CONFIG-EPOCH 50", "CLUSTER ADDSLOTSRANGE 0 8000")
				sendMeet(stranger, member)
				time.Sleep(time.Minute)
				member.Want("1", "GET", "b")
				if member.ViewOf(stranger).ID != "" || stranger.ViewOf(member).ID != "" {
					t.Error("the nodes have met")
				}
				if advice := "send this node CLUSTER MEET " + stranger.IP(); !strings.Contains(member.Log(), advice) {
					t.Errorf("the log lacks %q", advice)
				}
			})
		})
	}
}

func TestNodeJoinsProtectedCluster(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		c := clustertest.New(t, w, withPassword...)
		c.Form(2, 1)
		member := c.Masters[0]
		member.Run("ACL SETUSER admin on >next +cluster|meet")
		awaitJoined := func(n *clustertest.Node) {
			c.Nodes = append(c.Nodes, n)
			c.AwaitAgreement()
		}

		for name, args := range map[string][]string{
			"next-password": {"--requirepass", "next"},
			"masterauth":    {"--masterauth", "secret"},
		} {
			n := clustertest.New(t, w, args...).StartNode(name)
			n.Meet(member)
			awaitJoined(n)
		}

		invited := clustertest.New(t, w).StartNode("invited")
		member.Meet(invited)
		awaitJoined(invited)

		other := clustertest.New(t, w, "--requirepass", "other").StartNode("other-password")
		sendMeet(other, member)
		member.Meet(other)
		awaitJoined(other)
	})
}
