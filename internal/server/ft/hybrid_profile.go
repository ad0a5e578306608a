package ft

import (
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/query"
	"vermilion/internal/server/ft/registry"
)

// parseProfiledHybrid parses the FT.HYBRID command inside FT.PROFILE.
func (s *Search) parseProfiledHybrid(ix *registry.Index, args [][]byte, p *profile) error {
	h, err := s.parseHybrid(ix.Current(), args)
	if err != nil {
		return err
	}
	if h.steps.Cursor != nil {
		return errProfileCursor
	}
	h.steps.Profile = true
	h.plan, err = h.steps.Plan(h.gen.Schema, h.computedProperties())
	p.searchQuery, p.run, p.hybrid = h.searchQuery, h.reply, h
	return err
}

// writeHybridShard writes the profiles of both subqueries on this server.
func (p *profile) writeHybridShard(to *resp.Writer) {
	mark := to.Mark()
	n := p.writeShardID(to)
	for i, name := range subqueryNames {
		to.Status(name)
		p.writeSubquery(to, i)
	}
	to.SetMap(mark, n+len(subqueryNames))
}

// writeSubquery writes the profile of one subquery, with the result processors that RediSearch has. The index does the
// work of all these processors in one pass, so all the time is attributed to the first.
func (p *profile) writeSubquery(to *resp.Writer, subquery int) {
	node, outcome := p.hybrid.subqueryRoot(subquery), p.hybrid.outcomes[subquery]
	o := p.options()
	root, err := exec.ProfileQuery(p.gen.Core, node, &o)
	if err != nil {
		to.Error(err.Error())
		return
	}
	if _, isRange := node.(*query.VectorRange); isRange && root.Mode != "" {
		root.Kind = "METRIC SORTED BY SCORE - VECTOR DISTANCE"
	}
	scoring, ranking := "Scorer", "Sorter"
	if subquery == vectorSubquery {
		scoring, ranking = "Metrics Applier", "Vector Normalizer"
	}
	mark := to.Mark()
	n := p.writeTimes(to, outcome.took)
	p.writeWarning(to, p.warningFor(outcome.timedOut, outcome.truncated))
	to.Status("Iterators profile")
	p.writeIterator(to, &root)
	to.Status("Result processors profile")
	p.writeStages(to, []aggregate.Stage{
		{Name: "Index", Rows: root.Matches, Duration: outcome.took},
		{Name: scoring, Rows: root.Matches},
		{Name: ranking, Rows: outcome.hits},
		{Name: "Loader", Rows: outcome.hits},
		{Name: "Depleter", Rows: outcome.hits},
	})
	to.SetMap(mark, n+3)
}

// writeHybridCoordinator writes the profile of the fusion and of the pipeline after it. gathered is set if the hits
// came from the masters of a cluster.
func (p *profile) writeHybridCoordinator(to *resp.Writer, took time.Duration, gathered bool) {
	mark := to.Mark()
	n := p.writeShardID(to)
	n += p.writeTimes(to, took)
	p.writeWarning(to, p.warningFor(p.timedOut, false))
	if gathered {
		n++
		to.Status("Subqueries result processors profile")
		to.Map(len(subqueryNames))
		for i, name := range subqueryNames {
			to.Status(name)
			p.writeStages(to, []aggregate.Stage{{Name: "Network", Rows: p.hybrid.outcomes[i].hits}})
		}
	}
	stages := p.hybrid.plan.Stages()
	stages[0].Name = "Hybrid Merger"
	to.Status("Result processors profile")
	p.writeStages(to, stages)
	to.SetMap(mark, n+2)
}
