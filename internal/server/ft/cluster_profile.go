package ft

import (
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// profileCluster handles FT.PROFILE on the coordinator. The reply has a profile for each master.
func (s *Search) profileCluster(session *engine.Session, c *command.Ctx) {
	asked := time.Now()
	s.gather(session, c, func(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error) {
		began := time.Now()
		p, args, err := s.parseProfileOptions(args)
		if err != nil {
			return nil, err
		}
		inner, err := s.parseClusterProfile(p, ix, args, proto)
		s.Hooks.ReadCluster(func(state *cluster.State) { p.node = state.Self.ID })
		p.parseTime = time.Since(began)
		return &clusterProfile{inner: inner, profile: p, began: began, queued: began.Sub(asked)}, err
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
func (q *clusterProfile) merge(partials []resp.Value, to *resp.Writer) {
	arrived, documents := time.Now(), 0
	results := make([]resp.Value, len(partials))
	for i, partial := range partials {
		results[i] = partial.Elems[0]
		if results[i].IsError() {
			to.Error(results[i].Str)
			return
		}
		documents += len(results[i].Elems) - 2
	}
	from := to.Mark()
	q.inner.merge(results, to)
	if !q.profile.wrapResults(to, from) {
		return
	}
	beginShards(to, len(partials))
	for _, partial := range partials {
		to.Buf = append(to.Buf, partial.Elems[1].Str...)
	}
	to.Status("Coordinator")
	if q.profile.isHybrid {
		q.profile.writeHybridCoordinator(to, time.Since(q.began), true)
		return
	}
	if rows, ok := q.inner.(*clusterAggregation); ok {
		q.profile.writeAggregateCoordinator(to, rows, documents, time.Since(q.began))
		return
	}
	to.Map(3)
	q.profile.writeTime(to, "Total Coordinator time", time.Since(q.began))
	q.profile.writeTime(to, "Post Processing time", time.Since(arrived))
	q.profile.writeTime(to, "Coordinator queue time", q.queued)
}

// writeAggregateCoordinator writes the coordinator's profile of FT.AGGREGATE. documents is the number of rows received
// from the masters.
func (p *profile) writeAggregateCoordinator(
	to *resp.Writer, rows *clusterAggregation, documents int, took time.Duration,
) {
	mark := to.Mark()
	n := p.writeShardID(to)
	n += p.writeTimes(to, took-p.parseTime)
	p.writeWarning(to, rows.warningFor(rows.timedOut, rows.truncated))
	to.Status("Result processors profile")
	stages := rows.plan.Stages()
	stages[0].Name, stages[0].Rows = "Network", documents
	p.writeStages(to, stages)
	to.SetMap(mark, n+2)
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
		s.Hooks.ReadCluster(func(inner *cluster.State) { p.node = inner.Self.ID })
		return q, func(v *document.Viewer, to *resp.Writer) {
			began := time.Now()
			to.Array(2)
			partial(v, to)
			took, mark := time.Since(began), to.Mark()
			p.writeShard(to, took)
			to.SetBulk(mark)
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
