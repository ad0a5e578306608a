package keyspace

import "testing"

func TestCursorsOfOtherServersAreStale(t *testing.T) {
	const position = 12345
	leaderOf := func(term uint64) *Space {
		s := &Space{}
		s.TagCursorsWithTerm(term)
		return s
	}
	for term := range uint64(300) {
		leader, follower := leaderOf(term), &Space{}
		follower.RenewCursorTag()
		for _, s := range []*Space{leader, follower} {
			if got, ok := s.DecodeCursor(s.EncodeCursor(position)); !ok || got != position {
				t.Fatalf("%+v decodes its own cursor as %d, %v", s.cursorTag, got, ok)
			}
		}
		others := []*Space{follower}
		for later := term + 1; later <= term+127; later++ {
			others = append(others, leaderOf(later))
		}
		for _, other := range others {
			_, takes := other.DecodeCursor(leader.EncodeCursor(position))
			_, gives := leader.DecodeCursor(other.EncodeCursor(position))
			if takes || gives {
				t.Fatalf("the leader of term %d shares cursors with %+v", term, other.cursorTag)
			}
		}
	}
}
