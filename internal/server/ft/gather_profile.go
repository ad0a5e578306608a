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

// profileAll is FT.PROFILE of a client that wants the documents of all nodes: its reply tells of each master.
func (s *Search) profileAll(session *engine.Session, c *command.Ctx) {
	asked := time.Now()
	s.gather(session, c, func(ix *registry.Index, args [][]byte, proto int) (question, error) {
		began := time.Now()
		p, args, err := s.readProfile(args)
		if err != nil {
			return nil, err
		}
		of, err := s.readProfiled(p, ix, args, proto)
		s.Hooks.ReadCluster(func(state *cluster.State) { p.node = state.Self.ID })
		p.parsed = time.Since(began)
		return &allProfiles{of: of, profile: p, began: began, queued: began.Sub(asked)}, err
	})
}

// readProfiled is the reading of the command that is profiled.
func (s *Search) readProfiled(p *profile, ix *registry.Index, args [][]byte, proto int) (question, error) {
	switch {
	case p.isSearch:
		return s.readSearch(ix, args, proto)
	case p.isHybrid:
		err := s.profiledHybrid(ix, args, p)
		return &allLists{p.hybrid, s, ix, time.Now()}, err
	}
	of, err := s.readSteps(ix, args, proto)
	if err != nil {
		return nil, err
	}
	return of, of.(*allRows).watch()
}

// allProfiles is a command that is profiled on all masters. A part has what the master replies to the command, and what
// it tells of that.
type allProfiles struct {
	of      question
	profile *profile
	began   time.Time
	queued  time.Duration // it has waited before
}

// more implements question.
func (q *allProfiles) more() [][]byte { return q.of.more() }

// answer implements question.
func (q *allProfiles) answer(parts []resp.Value, to *resp.Writer) {
	arrived, documents := time.Now(), 0
	results := make([]resp.Value, len(parts))
	for i, part := range parts {
		results[i] = part.Elems[0]
		if results[i].IsError() {
			to.Error(results[i].Str)
			return
		}
		documents += len(results[i].Elems) - 2
	}
	from := to.Mark()
	q.of.answer(results, to)
	if !q.profile.wrapResults(to, from) {
		return
	}
	beginShards(to, len(parts))
	for _, part := range parts {
		to.Buf = append(to.Buf, part.Elems[1].Str...)
	}
	to.Status("Coordinator")
	if q.profile.isHybrid {
		q.profile.hybridCoordinator(to, time.Since(q.began), true)
		return
	}
	if rows, ok := q.of.(*allRows); ok {
		q.profile.steps(to, rows, documents, time.Since(q.began))
		return
	}
	to.Map(3)
	q.profile.time(to, "Total Coordinator time", time.Since(q.began))
	q.profile.time(to, "Post Processing time", time.Since(arrived))
	q.profile.time(to, "Coordinator queue time", q.queued)
}

// steps writes what the node that was asked has done for FT.AGGREGATE with the documents that it got.
func (p *profile) steps(to *resp.Writer, rows *allRows, documents int, took time.Duration) {
	mark := to.Mark()
	n := p.shardID(to)
	n += p.times(to, took-p.parsed)
	p.warning(to, rows.warningOf(rows.late, rows.cut))
	to.Status("Result processors profile")
	stages := rows.plan.Stages()
	stages[0].Name, stages[0].Rows = "Network", documents
	p.writeStages(to, stages)
	to.SetMap(mark, n+2)
}

// profilePart is FT.PROFILE of another node.
func (s *Search) profilePart(session *engine.Session, c *command.Ctx) {
	s.replyPart(session, c, func(ix *registry.Index, args [][]byte) (*find, func(*document.Viewer, *resp.Writer), error) {
		began := time.Now()
		p, args, err := s.readProfile(args)
		if err != nil {
			return nil, nil, err
		}
		f, part, err := s.readProfiledPart(p, ix, args)
		p.find, p.parsed = f, time.Since(began)
		s.Hooks.ReadCluster(func(of *cluster.State) { p.node = of.Self.ID })
		return f, func(v *document.Viewer, to *resp.Writer) {
			began := time.Now()
			to.Array(2)
			part(v, to)
			took, mark := time.Since(began), to.Mark()
			p.shard(to, took)
			to.SetBulk(mark)
		}, err
	})
}

// readProfiledPart is the partReading of the command that is profiled.
func (s *Search) readProfiledPart(p *profile, ix *registry.Index, args [][]byte) (*find, func(*document.Viewer, *resp.Writer), error) {
	switch {
	case p.isSearch:
		return s.readSearchPart(ix, args)
	case !p.isHybrid:
		return s.readStepsPart(ix, args)
	}
	if err := s.profiledHybrid(ix, args, p); err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(p.hybrid.vectors)
	return p.find, p.hybrid.part, nil
}
