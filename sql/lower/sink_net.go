package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/relation"
)

// netChanges makes a sink write only the last change of each key in a checkpoint, if the script
// asks for buffering or mini-batches. It only warns if several statements share the topic, because
// a buffer for each would change the order of their writes.
func (l *lowering) netChanges(sink section, out *relation.Output) {
	t := out.Target
	sharesTopic := func(other *relation.Output) bool {
		return other != out && other.Target != nil && (other.Target == t || t.SharesTopic(&other.Target.Table))
	}

	switch {
	case out.KeepsRows, out.RunsStatement(): // the first record of a key counts, or each one does
	// Nothing asks for it, or an option has set emit already. The table asks with
	// sink.buffer-flush. The script's mini-batch setting counts only for changing rows.
	case !t.Buffers && (!l.Script.Session.MiniBatch || !out.Relation.Updating), sink.index("emit") >= 0:
	case slices.ContainsFunc(l.Outputs, sharesTopic):
		l.report.Warnf(t.Pos, "%s gets every update, because several statements write to it; "+
			"if they never write the same key, set 'weir.emit' = 'on_checkpoint'", t.Name)
	default:
		sink.set("emit", "on_checkpoint")
	}
}
