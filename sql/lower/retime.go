package lower

import (
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// retime gives s the event time that the step with the given role reads. move may be nil.
func (l *lowering) retime(s *stream, r *relation.Relation, role string, move *eventtime.Retime) {
	if move == nil {
		return
	}

	about := "stream with another event time"
	if move.Earlier > 0 {
		about += "; the next step waits " + duration(move.Earlier) + " longer"
	}

	verb := l.operator(s, r, role+"-time", r.Pos, about).sub("retime")
	verb.setExpr("from", expr.InMillis(move.From))
	verb.set("earlier", duration(move.Earlier))
	if move.Later > 0 {
		verb.set("later", duration(move.Later))
	}
}
