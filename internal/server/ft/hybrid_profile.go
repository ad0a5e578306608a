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
	p.searchQuery = h.searchQuery
	p.run = h.reply
	p.hybrid = h
	return err
}

// writeHybridShard writes the profiles of both subqueries on this server.
func (p *profile) writeHybridShard(out *resp.Writer) {
	mark := out.Mark()
	n := p.writeShardID(out)
	for i, name := range subqueryNames {
		out.Status(name)
		p.writeSubquery(out, i)
	}
	out.SetMap(mark, n+len(subqueryNames))
}

// writeSubquery writes the profile of one subquery. It lists the result processors that RediSearch would use. This
// server does the work of all those processors in a single pass over the index, so the whole time is attributed to the
// first one.
func (p *profile) writeSubquery(out *resp.Writer, subquery int) {
	node, outcome := p.hybrid.subqueryRoot(subquery), p.hybrid.outcomes[subquery]
	o := p.options()
	root, err := exec.ProfileQuery(p.gen.Core, node, &o)
	if err != nil {
		out.Error(err.Error())
		return
	}
	if _, isRange := node.(*query.VectorRange); isRange && root.Mode != "" {
		root.Kind = "METRIC SORTED BY SCORE - VECTOR DISTANCE"
	}
	scoring, ranking := "Scorer", "Sorter"
	if subquery == vectorSubquery {
		scoring, ranking = "Metrics Applier", "Vector Normalizer"
	}
	mark := out.Mark()
	n := p.writeTimes(out, outcome.elapsed)
	p.writeWarning(out, p.warningFor(outcome.timedOut, outcome.truncated))
	out.Status("Iterators profile")
	p.writeIterator(out, &root)
	out.Status("Result processors profile")
	p.writeStages(out, []aggregate.Stage{
		{Name: "Index", Rows: root.Matches, Duration: outcome.elapsed},
		{Name: scoring, Rows: root.Matches},
		{Name: ranking, Rows: outcome.hits},
		{Name: "Loader", Rows: outcome.hits},
		{Name: "Depleter", Rows: outcome.hits},
	})
	out.SetMap(mark, n+3)
}

// writeHybridCoordinator writes the profile of the step that merges the two rankings, and of the pipeline that follows
// it. fromCluster is set if the hits came from the masters of a cluster.
func (p *profile) writeHybridCoordinator(out *resp.Writer, elapsed time.Duration, fromCluster bool) {
	mark := out.Mark()
	n := p.writeShardID(out)
	n += p.writeTimes(out, elapsed)
	p.writeWarning(out, p.warningFor(p.timedOut, false))
	if fromCluster {
		n++
		out.Status("Subqueries result processors profile")
		out.Map(len(subqueryNames))
		for i, name := range subqueryNames {
			out.Status(name)
			p.writeStages(out, []aggregate.Stage{{Name: "Network", Rows: p.hybrid.outcomes[i].hits}})
		}
	}
	stages := p.hybrid.plan.Stages()
	stages[0].Name = "Hybrid Merger"
	out.Status("Result processors profile")
	p.writeStages(out, stages)
	out.SetMap(mark, n+2)
}
