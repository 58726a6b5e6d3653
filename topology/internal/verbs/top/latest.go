package top

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The results of a join often need another key for their sink. The verb last_row does that, but the
// stored plan of a SQL job may have a top with n: 1 for it. With top.latest, such an operator does
// the work of the verb last_row: of several rows with one key, the one that has changed last wins.
// Its stored rows and the text that describes it in checkpoints (Does) stay the same, so those jobs
// keep their state after an upgrade.

const latestKey = "latest"

func latestProperty() verb.Property {
	return verb.Property{
		Name: latestKey, Enum: []string{"true", latest.Unique}, Changeable: true,
		Doc: "Makes a top with n: 1 choose the latest row, and not by the values of by. Over a stream, it needs " +
			"output: rows. Over a table, SQL writes it behind joins; in a pipeline file, use last_row there.",
	}
}

// compileWithLatest compiles an operator that may have top.latest. compile handles one without it,
// and top.latest over a stream with output: rows. The rest must be a plain top-1 over a table,
// which package latest runs.
//
// The value unique of top.latest also declares that no two rows get the same key (Traits.UniqueKey).
// No row can then hide another, so the compiler need not care about the order of their changes.
func compileWithLatest(c *verb.Compiler) verb.Compiled {
	own := c.Args.Get(name)
	if !own.Get(latestKey).Given() || own.Get("output").Text == rowsOutput && !c.In.Table {
		return compile(c)
	}

	s := compileSettings(c)
	unique := own.Get(latestKey).Text == latest.Unique
	// The description leaves top.latest out, so that it equals the one in the checkpoints of the
	// SQL jobs that the comment at the top of this file describes.
	own.Items = slices.DeleteFunc(slices.Clone(own.Items), func(a verb.Arg) bool { return a.Name == latestKey })
	// isOther finds an option of top besides n, by and output: rows. The operator must not have any
	// option beside top either, such as ttl or window.
	isOther := func(a verb.Arg) bool { return a.Name != "n" && a.Name != "by" && (a.Name != "output" || !s.asRows) }
	if !c.In.Table || s.n != 1 || slices.ContainsFunc(own.Items, isOther) || len(c.Args.Items) != 1 {
		c.Errorf(c.Args.Get(name).Get(latestKey),
			"needs a table, n: 1, and no other option than by and output: rows; use last_row instead")
	}

	state := &State{Form: 1, Table: true, Timed: c.In.Timed, Input: keyed.ValuesOf(&c.In), Rows: s.asRows}
	return verb.Compiled{
		Does:   args.Describe(name, verb.Arg{Items: []verb.Arg{own}}),
		Output: s.output(c),
		State:  state, Time: latest.TimeUse(c), Tables: verb.Changes, MakesTable: true, MakesFinal: c.In.Final,
		Traits: verb.Traits{
			Label: "top-N", Results: verb.Rankings, LatestWins: true, UniqueKey: unique, Pace: pace.Needs{Flexible: true},
			Ranked: verb.Ranked{Rows: s.asRows, OnlyRekeys: s.asRows},
		},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			r, err := newRanking(ctx, s, state)
			if err != nil {
				return nil, err
			}
			return latest.New(ctx, r.tree.Table(), listOfOne{&retracting{ranking: r}})
		},
	}
}

// CarryFinal implements action.FinalCarrier. It converts a final row that top.latest has stored to
// the columns of an edited input. It also returns the result that the row gives: the row itself
// with output: rows, and otherwise a list of that row.
func (s *State) CarryFinal(in *keyed.Reshaping, stored []byte) (converted, result []byte, err error) {
	if in.Changes() {
		if stored, err = in.AppendObject(nil, stored); err != nil {
			return nil, nil, err
		}
	}
	if s.Rows {
		result, err = packed.NewObjects(s.Input.Writer().Schema()).AppendRow(nil, stored)
		return stored, result, err
	}

	list, err := row.FromJSON(slices.Concat([]byte("["), stored, []byte("]")))
	if err != nil {
		return nil, nil, err
	}

	output := row.Schema{Columns: []row.Column{{Name: name, Type: row.Any}}}
	result, err = output.Append(nil, []row.Value{list})
	return stored, result, err
}

// listOfOne lets package latest store and emit rows in the format of a top-1 over a table.
type listOfOne struct{ top *retracting }

// Store implements latest.Form.
func (l listOfOne) Store(r *record.Record, value []byte) (id, stored []byte, err error) {
	if err := l.top.read(r, value); err != nil {
		return nil, nil, err
	}
	return l.top.key, l.top.text, l.top.values.CheckFinite(value)
}

// Result implements latest.Form.
func (l listOfOne) Result(c *keyed.Call, stored []byte) (_ []byte, err error) {
	if w := &l.top.writer; l.top.asRows {
		w.after, err = w.objects.AppendRow(w.after[:0], stored)
		return format.Copy(c.Batch, w.after), err
	}

	// ranking.result adds the closing bracket.
	list := &l.top.list
	list.text = append(append(list.text[:0], '['), stored...)
	return l.top.result(c)
}
