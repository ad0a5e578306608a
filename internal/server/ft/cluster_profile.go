package ft

import (
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// profileCluster handles FT.PROFILE on the coordinator, the cluster node that received the command from the client. The
// reply has a profile for each master.
func (s *Search) profileCluster(session *engine.Session, c *command.Ctx) {
	received := time.Now()
	s.gather(session, c, func(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error) {
		began := time.Now()
		p, args, err := s.parseProfileOptions(args)
		if err != nil {
			return nil, err
		}
		inner, err := s.parseClusterProfile(p, ix, args, proto)
		p.node = s.engine.Hooks.Layout().Self.ID
		p.parseTime = time.Since(began)
		return &clusterProfile{inner: inner, profile: p, began: began, queued: began.Sub(received)}, err
	})
}

// parseClusterProfile parses the profiled command on the coordinator.
func (s *Search) parseClusterProfile(
	p *profile, ix *registry.Index, args [][]byte, proto int,
) (distributedQuery, error) {
	switch {
	case p.isSearch:
		return s.parseClusterSearch(ix, args, proto)
	case p.isHybrid:
		err := s.parseProfiledHybrid(ix, args, p)
		return &clusterHybrid{p.hybrid, s, ix, time.Now()}, err
	}
	inner, err := s.parseClusterAggregate(ix, args, proto)
	if err != nil {
		return nil, err
	}
	return inner, inner.(*clusterAggregation).enableProfiling()
}

// clusterProfile is an FT.PROFILE on the coordinator. Each master replies with a pair: the partial result of the
// profiled command, and its RESP-encoded profile.
type clusterProfile struct {
	inner   distributedQuery
	profile *profile
	began   time.Time
	queued  time.Duration // time between receiving and parsing the command
}

// extraArgs implements distributedQuery.
func (q *clusterProfile) extraArgs() [][]byte { return q.inner.extraArgs() }

// merge implements distributedQuery.
func (q *clusterProfile) merge(partials []resp.Value, out *resp.Writer) {
	arrived, documents := time.Now(), 0
	results := make([]resp.Value, len(partials))
	for i, partial := range partials {
		results[i] = partial.Elems[0]
		if results[i].IsError() {
			out.Error(results[i].Str)
			return
		}
		documents += len(results[i].Elems) - 2
	}
	startOffset := out.Mark()
	q.inner.merge(results, out)
	if !q.profile.wrapResults(out, startOffset) {
		return
	}
	beginShards(out, len(partials))
	for _, partial := range partials {
		out.Buf = append(out.Buf, partial.Elems[1].Str...)
	}
	out.Status("Coordinator")
	if q.profile.isHybrid {
		q.profile.writeHybridCoordinator(out, time.Since(q.began), true)
		return
	}
	if rows, ok := q.inner.(*clusterAggregation); ok {
		q.profile.writeAggregateCoordinator(out, rows, documents, time.Since(q.began))
		return
	}
	out.Map(3)
	q.profile.writeTime(out, "Total Coordinator time", time.Since(q.began))
	q.profile.writeTime(out, "Post Processing time", time.Since(arrived))
	q.profile.writeTime(out, "Coordinator queue time", q.queued)
}

// writeAggregateCoordinator writes the coordinator's profile of FT.AGGREGATE. numReceived is the number of rows
// received from the masters.
func (p *profile) writeAggregateCoordinator(
	out *resp.Writer, rows *clusterAggregation, numReceived int, elapsed time.Duration,
) {
	mark := out.Mark()
	n := p.writeShardID(out)
	n += p.writeTimes(out, elapsed-p.parseTime)
	p.writeWarning(out, rows.warningFor(rows.timedOut, rows.truncated))
	out.Status("Result processors profile")
	stages := rows.plan.Stages()
	stages[0].Name, stages[0].Rows = "Network", numReceived
	p.writeStages(out, stages)
	out.SetMap(mark, n+2)
}

// profilePartial handles FT.PROFILE from a coordinator.
func (s *Search) profilePartial(session *engine.Session, c *command.Ctx) {
	s.replyPartial(session, c, func(ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
		began := time.Now()
		p, args, err := s.parseProfileOptions(args)
		if err != nil {
			return nil, nil, err
		}
		q, partial, err := s.parsePartialProfile(p, ix, args)
		p.searchQuery, p.parseTime = q, time.Since(began)
		p.node = s.engine.Hooks.Layout().Self.ID
		return q, func(v *document.Viewer, out *resp.Writer) {
			began := time.Now()
			out.Array(2)
			partial(v, out)
			elapsed, mark := time.Since(began), out.Mark()
			p.writeShard(out, elapsed)
			out.SetBulk(mark)
		}, err
	})
}

// parsePartialProfile parses the profiled command on a master.
func (s *Search) parsePartialProfile(p *profile, ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
	switch {
	case p.isSearch:
		return s.parsePartialSearch(ix, args)
	case !p.isHybrid:
		return s.parsePartialAggregate(ix, args)
	}
	if err := s.parseProfiledHybrid(ix, args, p); err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(p.hybrid.vectors)
	return p.searchQuery, p.hybrid.writePartial, nil
}
