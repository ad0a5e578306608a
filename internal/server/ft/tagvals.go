package ft

import (
	"bytes"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// tagvals handles FT.TAGVALS index field.
func (s *Search) tagvals(session *engine.Session, c *command.Ctx) {
	if len(c.Args) != 3 && !session.Auth.Peer { // a cluster node that forwards the command appends internal arguments
		wrongArity(c)
		return
	}
	if s.routeInCluster(session, c, s.tagvalsCluster, s.tagvalsPartial) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	g := ix.Current()
	field, err := tagField(g, c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	b := s.cfg.NewBudget()
	s.runQuery(session, c, g, func(v *document.Viewer, out *resp.Writer) { replySet(&b, out, g.TagValues(v, field)) })
}

// tagField returns the schema position of a TAG field. The text of a returned error is sent to the client unchanged.
func tagField(g *registry.Generation, name []byte) (int, error) {
	field := g.Schema.Lookup(string(name))
	switch {
	case field < 0:
		return 0, query.Error("SEARCH_ATTR_BAD No such field")
	case g.Schema.Fields[field].Kind != schema.Tag:
		return 0, query.Error("SEARCH_ATTR_BAD Not a tag field")
	}
	return field, nil
}

// tagvalsCluster handles FT.TAGVALS on the coordinator, the cluster node that received the client's command. It replies
// with the union of the tags of all masters.
func (s *Search) tagvalsCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, args [][]byte, _ int) (distributedQuery, error) {
		_, err := tagField(ix.Current(), args[0])
		b := s.cfg.NewBudget()
		return mergeFunc(func(partials []resp.Value, out *resp.Writer) {
			var tags [][]byte
			for _, partial := range partials {
				for _, tag := range partial.Elems {
					tags = append(tags, []byte(tag.Str))
				}
			}
			slices.SortFunc(tags, bytes.Compare)
			tags = slices.CompactFunc(tags, bytes.Equal)
			replySet(&b, out, tags)
		}), err
	})
}

// tagvalsPartial handles FT.TAGVALS from a coordinator.
func (s *Search) tagvalsPartial(_ *engine.Session, c *command.Ctx) {
	ix, req := s.parsePeerRequest(c)
	if ix == nil {
		return
	}
	g := ix.Current()
	field, err := tagField(g, c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	v := s.newViewer(c.W)
	g.RemoveAllExpired(v)
	tags := g.TagValues(v, field)
	s.peers.BeginWholeNode(&c.Writer, req.scope)
	c.Array(len(tags))
	for _, tag := range tags {
		c.Bulk(tag)
	}
}
