package ft

import (
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/query"
	"vermilion/internal/server/ft/registry"
)

// profiledHybrid parses the FT.HYBRID of FT.PROFILE.
func (s *Search) profiledHybrid(ix *registry.Index, args [][]byte, p *profile) error {
	h, err := s.understandHybrid(ix.Current(), args)
	if err != nil {
		return err
	}
	if h.steps.Cursor != nil {
		return errProfileCursor
	}
	h.steps.Profile = true
	h.plan, err = h.steps.Plan(h.edition.Schema, h.computed())
	p.find, p.run, p.hybrid = h.find, h.reply, h
	return err
}

// hybridShard writes the profiles of both subqueries on this server.
func (p *profile) hybridShard(to *resp.Writer) {
	mark := to.Mark()
	n := p.shardID(to)
	for i, name := range subqueryNames {
		to.Status(name)
		p.subquery(to, i)
	}
	to.SetMap(mark, n+len(subqueryNames))
}

// subquery writes the profile of one subquery. It lists the stages that Redis has. The index does the work of all of
// them at once, so the first one has all the time.
func (p *profile) subquery(to *resp.Writer, which int) {
	node, outcome := p.hybrid.subqueryRoot(which), p.hybrid.outcomes[which]
	o := p.options()
	root, err := p.edition.Core.Profile(node, &o)
	if err != nil {
		to.Error(err.Error())
		return
	}
	if _, isRange := node.(*query.VectorRange); isRange && root.Mode != "" {
		root.Kind = "METRIC SORTED BY SCORE - VECTOR DISTANCE"
	}
	scoring, ranking := "Scorer", "Sorter"
	if which == vectorSubquery {
		scoring, ranking = "Metrics Applier", "Vector Normalizer"
	}
	mark := to.Mark()
	n := p.times(to, outcome.took)
	p.warning(to, p.warningOf(outcome.late, outcome.cut))
	to.Status("Iterators profile")
	p.part(to, &root)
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

// hybridCoordinator writes the profile of the merge and of the steps after it. gathered says that the hits came from
// the masters of a cluster.
func (p *profile) hybridCoordinator(to *resp.Writer, took time.Duration, gathered bool) {
	mark := to.Mark()
	n := p.shardID(to)
	n += p.times(to, took)
	p.warning(to, p.warningOf(p.late, false))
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
