package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
)

// A TTL limits the state that grows with a stream. The rows of a filled table or of VALUES do not
// grow, and a job that has let them expire never gets them again. So their TTL becomes a century.
// Unlike no TTL at all, that leaves the form of the state as it is, and a running job keeps its state.
//
// The exception is a table with a WATERMARK that meets no endless input. A run over such files is
// meant to give the results that a live job would have had.

// origins tells from which kinds of inputs the rows of a relation come.
type origins struct {
	// once is a filled table or a constant row, and tables is the changing rows of a topic.
	once, tables bool
	// grows is true for a stream that goes on, and for anything that is computed from one.
	grows bool
}

// readOnce lengthens the TTLs of the rows that a job reads once.
type readOnce struct {
	session string
	origins map[*relation.Relation]origins
	// joined has the relations whose rows a join compares with those of an input that goes on.
	joined []*relation.Relation
}

// keepReadOnce changes the TTLs in the relations that the outputs read. It returns the TTL of each
// union, which has no field for one.
func keepReadOnce(outputs []*relation.Output, session string) (ofUnions map[*relation.Relation]string) {
	o := readOnce{session: session, origins: map[*relation.Relation]origins{}}
	all := relationsOf(outputs)
	for _, r := range all {
		if r.Join != nil {
			o.addJoined(r.Join.Left.Input, r.Join.Right.Input)
			o.addJoined(r.Join.Right.Input, r.Join.Left.Input)
		}
	}

	ofUnions = map[*relation.Relation]string{}
	for _, r := range all {
		switch {
		case r.Join != nil:
			for _, side := range []*relation.Side{r.Join.Left, r.Join.Right} {
				side.TTL = o.ttlOf(side.Input, side.TTL)
			}
		case r.Query != nil && r.Query.Group != nil:
			r.Query.Group.TTL = o.ttlOf(r.Query.Input, r.Query.Group.TTL)
		case r.Rank != nil:
			r.Rank.TTL = o.ttlOf(r.Rank.Input, r.Rank.TTL)
		case r.Over != nil:
			r.Over.TTL = o.ttlOf(r.Over.Input, r.Over.TTL)
		case r.Union != nil:
			ofUnions[r] = o.ttlOf(r, session)
		}
	}
	return ofUnions
}

// addJoined notes the input of one side of a join, if only the other side can bring new rows without
// end.
func (o *readOnce) addJoined(side, other *relation.Relation) {
	if from := o.originsOf(other); !o.originsOf(side).grows && (from.grows || from.tables) {
		o.joined = upstream(o.joined, side)
	}
}

// ttlOf returns the TTL for the stored rows of in, for which the script asks for ttl. If they also
// come from a table of a topic, a hint may be meant to limit that table, and stays in force.
func (o *readOnce) ttlOf(in *relation.Relation, ttl string) string {
	from := o.originsOf(in)
	switch {
	case !connector.Expires(ttl), !from.once, from.grows, from.tables && ttl != o.session:
	case !in.Timed, from.tables, slices.Contains(o.joined, in):
		return century
	}
	return ttl
}

func (o *readOnce) originsOf(r *relation.Relation) origins {
	from, done := o.origins[r]
	if done {
		return from
	}

	from.tables = r.Table != nil && !r.Table.IsFilled()
	from.once = len(r.Inputs()) == 0 && !from.tables
	for _, in := range r.Inputs() {
		of := o.originsOf(in)
		from = origins{from.once || of.once, from.tables || of.tables, from.grows || of.grows}
	}
	from.grows = from.grows || from.tables && !r.Updating
	o.origins[r] = from
	return from
}
