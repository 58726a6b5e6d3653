package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A star is a group of foreign-key joins around one table, such as orders with their shop and their
// customer; see package star. A join that belongs to a star computes no result itself. It stores
// only the keys of its left rows. It answers each left row with the current right row, and answers
// again when that changes.

// JoinsStar reports whether the join can be a part of a star: each left row has at most one result,
// which depends only on its foreign key, and no record waits for a time.
func (s *State) JoinsStar() bool {
	return s.Kind == foreignKey && (s.Type == innerJoin || s.Type == leftJoin) &&
		s.On == "" && !s.Ordered && !s.FinalRows && !s.Broadcast && !s.expires()
}

// answer takes the place of foreignKeyJoin.send in a star: it emits the right row of pair for the
// left row, instead of a joined result. A left row that no longer has this foreign key (u.Ends)
// needs no answer. refers is false if the join has not stored the left row, because its foreign key
// can match nothing.
func (h *foreignKeyJoin) answer(c *keyed.Call, r *record.Record, pair [2]half, u *stage.Update, refers bool) error {
	if u.Ends {
		return nil
	}
	h.watchPair(&pair)

	// question is the changed left row that asks for its right row. If it is the right row that has
	// changed, the left half comes from the state, which has only its key. question is then nil.
	question := pair[verb.Left].Value
	if len(question) == 0 {
		question = nil
	}
	value, err := h.ctx.Answer(h.buf[:0], u.Owner, question, pair[verb.Right].Value, refers)
	if err != nil {
		return err
	}
	h.buf = value

	result := *r
	result.Key, result.Group = format.Copy(c.Batch, pair[verb.Left].Key), record.NoGroup
	result.Value = format.Copy(c.Batch, value)
	c.EmitRecord(result)
	return nil
}
