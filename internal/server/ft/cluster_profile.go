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

// profileCluster is FT.PROFILE of a client that wants the documents of all nodes: its reply tells of each master.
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

// parseClusterProfile is the reading of the command that is profiled.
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

// clusterProfile is a command that is profiled on all masters. A part has what the master replies to the command, and
// what it tells of that.
type clusterProfile struct {
	inner   distributedQuery
	profile *profile
	began   time.Time
	queued  time.Duration // it has waited before
}

// extraArgs implements question.
func (q *clusterProfile) extraArgs() [][]byte { return q.inner.extraArgs() }

// merge implements question.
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

// writeAggregateCoordinator writes what the node that was asked has done for FT.AGGREGATE with the documents that it
// got.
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

// profilePartial is FT.PROFILE of another node.
func (s *Search) profilePartial(session *engine.Session, c *command.Ctx) {
	s.replyPartial(session, c, func(ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
		began := time.Now()
		p, args, err := s.parseProfileOptions(args)
		if err != nil {
			return nil, nil, err
		}
		f, partial, err := s.parsePartialProfile(p, ix, args)
		p.searchQuery, p.parseTime = f, time.Since(began)
		s.Hooks.ReadCluster(func(inner *cluster.State) { p.node = inner.Self.ID })
		return f, func(v *document.Viewer, to *resp.Writer) {
			began := time.Now()
			to.Array(2)
			partial(v, to)
			took, mark := time.Since(began), to.Mark()
			p.writeShard(to, took)
			to.SetBulk(mark)
		}, err
	})
}

// parsePartialProfile is the partialParser of the command that is profiled.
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
