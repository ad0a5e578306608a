package info

import (
	"fmt"

	"vermilion/internal/observe/infotext"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// streamSizes are the rows of INFO streams about a database.
type streamSizes struct {
	groups    sizes // streams by their consumer groups
	pending   sizes // groups by the entries that were delivered and not acknowledged
	consumers sizes // groups by their consumers
	lag       sizes // streams by the entries that their slowest group has not got yet, if that is known of any group
}

// infoStreams shows how many streams and consumer groups there are of which size, if a parameter asks for that.
func (o *Observer) infoStreams(i *infotext.Writer) {
	if !o.Cfg.StreamStats {
		return
	}
	for n := range o.Space.Databases() {
		var all streamSizes
		someValues(o.Space.DB(n), func(a *arena.Arena, _ arena.Ref, e entry.Entry, times int) {
			if e.Type() == entry.Stream {
				all.add(types.StreamOf(a, e), times)
			}
		})
		for _, row := range []struct {
			name string
			*sizes
		}{
			{"streams_cgroups", &all.groups}, {"cgroups_pel", &all.pending},
			{"cgroups_consumers", &all.consumers}, {"streams_max_lag", &all.lag},
		} {
			if text := row.String(); text != "" {
				i.Word(fmt.Sprintf("db%d_stream_distrib_%s", n, row.name), text)
			}
		}
	}
}

// add counts a stream that stands for so many.
func (z *streamSizes) add(s types.Stream, times int) {
	about, lag := s.Info(), int64(-1)
	z.groups.add(s.Groups(), times)
	s.EachGroup(func(g types.Group) {
		z.pending.add(g.Len(), times)
		z.consumers.add(g.Consumers(), times)
		if read := g.EntriesRead(); read >= 0 {
			lag = max(lag, 0, int64(about.Added)-read)
		}
	})
	if lag >= 0 {
		z.lag.add(int(min(lag, int64(about.Length))), times)
	}
}
