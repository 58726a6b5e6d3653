package migrate

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// finalCarrier is the verb.State of a step of package latest.
type finalCarrier interface {
	// CarryFinal converts a stored final row, and returns the result that it gives.
	CarryFinal(in *keyed.Reshaping, stored []byte) (converted, result []byte, err error)
}

// finalRows takes the final rows of such a step through a backfill, whose scan lacks them. A key with
// only a final row ends, and the sinks keep that row. Any other key starts again with its final row,
// both in the step and in the table of its results.
type finalRows struct {
	// operator is the name in the pipeline. step and results are the stored step and its stage Rows.
	operator, step, results string
	carrier                 finalCarrier
	// columns is nil if the rows cannot be converted.
	columns *keyed.Reshaping
	// unfinished is true if an earlier backfill may not have given a key its other rows yet.
	unfinished bool
	// strict refuses a final change that waits. aged is true if the clock changes.
	strict, aged bool
}

// keySet has the digests of keys.
type keySet map[[16]byte]bool

// maxFinalKeys limits a keySet to about 600 MB.
const maxFinalKeys = 16 << 20

func digestOf(key []byte) (digest [16]byte) {
	latest.AppendDigest(digest[:0], key)
	return digest
}

func (s keySet) has(key []byte) bool { return len(s) > 0 && s[digestOf(key)] }

// convert emits the final rows for the step or for its results. It returns the keys that must get no
// tombstones. f may be nil.
func (f *finalRows) convert(c *Converter, walk Walk, emit func(verb.Entry) error) (keySet, error) {
	spared := keySet{}
	if f == nil {
		return spared, nil
	}

	err := walk(f.step, func(e verb.Entry) error {
		final, found, err := latest.FinalIn(e)
		switch {
		case err != nil:
			return err
		case len(spared) > maxFinalKeys:
			return prematureError{moment: "over 16 million keys had final rows"}
		case !found:
			return f.spareWaiting(e, spared, func(r *record.Record) bool { return change.IsFinal(r.Value) })
		}

		if final.Alone || f.columns != nil {
			spared[digestOf(final.Key)] = true
		}
		if f.columns == nil || final.Alone && !f.unfinished {
			return nil
		}
		return f.carry(final, c, emit)
	})
	if err != nil || c.marker == nil {
		return spared, err
	}

	return spared, walk(f.results, func(e verb.Entry) error {
		return f.spareWaiting(e, spared, func(r *record.Record) bool { return r.Side == stage.Forget })
	})
}

// spareWaiting adds the keys whose final changes wait in a stored entry to spared.
func (f *finalRows) spareWaiting(e verb.Entry, spared keySet, isFinal func(*record.Record) bool) error {
	waits := false
	err := keyed.Pending(e, func(_ int64, r *record.Record) {
		if r != nil && isFinal(r) {
			waits = true
			spared[digestOf(r.Key)] = true
		}
	})

	if waits && f.strict {
		return prematureError{step: f.operator, moment: "rows were expiring", loss: "may lose their last changes"}
	}
	return err
}

func (f *finalRows) carry(final latest.Final, c *Converter, emit func(verb.Entry) error) error {
	converted, result, err := f.carrier.CarryFinal(f.columns, final.Stored)
	if err != nil {
		return &migration.Error{Cause: err}
	}

	group := record.GroupOf(final.Key, c.to)
	if c.marker != nil {
		return c.marker.Seed(group, final.Key, result, emit)
	}

	final.Stored = converted
	if f.aged {
		final.Version = final.Version.Aged()
	}

	e := final.Entry()
	e.Group = group
	return emit(e)
}
