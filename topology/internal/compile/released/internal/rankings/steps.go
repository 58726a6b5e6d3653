package rankings

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// An old top emitted whole lists, and a map after it, called the unwrapper, made rows of them.
// Today's top emits rows itself. This file replaces the steps of one such ranking, which find.go
// has recognized:
//
//	stored:     best-top -> unwrapper -> the unwrapper's stage Rows -> readers
//	converted:  best-top --------------> best-top.rows --------------> readers
//
// An old plan describes its steps in prose, so the code edits those texts until they read as
// today's.
//
// ../../../doc.go defines "top" and "stage".

// convert replaces the steps of r by one top with the name r.name. It converts the operator,
// removes what has unwrapped its rows, and then converts its stages and its readers.
//
// r.several is true for any top that can keep several rows for a key. r.state.Several is true only
// if such a top also has no window.
func (c *Conversion) convert(r *ranking) {
	if r.last == nil {
		c.convertTop(r)
	} else {
		c.convertLastRow(r)
	}
	o := c.plan.Operator(r.name)
	o.StateSpec, o.StateArgs[topOutput] = jsonOf(r.state), "rows"

	// Only the aggregate for the last row by arrival has no unwrapper.
	if r.unwrapper == "" {
		c.unwrapColumns(r)
	} else {
		c.removeUnwrapper(r)
	}
	if r.state.Several {
		c.splitSequence(r)
	}

	table := c.plan.Operator(r.name + stepname.Rows)
	if table != nil {
		c.convertTable(r, table)
		// The readers of a table have got each row inside a change record, and not on its own.
		r.read.Carrier = packed.InChange
	}
	c.convertReaders(r.name, r.read)
}

// convertTop adds output: rows to the description of a top, and packs its stored lists if today's
// top does.
func (c *Conversion) convertTop(r *ranking) {
	o := c.plan.Operator(r.name)
	by := o.StateArgs["top.by"]
	// A top with several rows and no window had output: changes. Any other had no such option,
	// which belongs after the options for ties.
	head, options, _ := strings.Cut(o.Does, "by: {"+by+"}")
	if r.state.Several {
		options = strings.Replace(options, "output: changes", "output: rows", 1)
	} else {
		ties := tieOptions.FindString(options)
		options = ties + ", output: rows" + options[len(ties):]
	}
	o.Does = head + "by: {" + by + "}" + options
	if !r.state.Packed {
		return
	}

	// Today's top packs each list into one entry. An old top normally stored each list as a tree of
	// entries, which must be packed. The exception is an old top that also stored the rows for the
	// table of the next operator (kept.go): its lists are packed already.
	//
	// The unwrapper of a top-1 sorted the members of nested objects. The stored rows are normalized
	// in the same way, so that a retraction equals the row that the readers got.
	packer := func() *top.Packer { return r.state.NewPacker(!r.state.Several) }
	switch {
	case keptTable(c.stored, r.name) == nil:
		c.rewrite(r.name, func(stored keyed.Entries) keyed.Entries {
			p := packer()
			return p.Normalized(p.FromTrees(stored, r.n, directions(by)))
		})
	case packer().Normalizes():
		c.rewrite(r.name, func(stored keyed.Entries) keyed.Entries { return packer().Normalized(stored) })
	}
}

// sqlPattern matches one expression of the form sql("...").
const sqlPattern = `sql\("(?:[^"\\]|\\.)*"\)`

// tieOptions matches the options that precede output in the description of a top.
var tieOptions = regexp.MustCompile(`^, ties: \w+, place_as: [^,;]+`)

var (
	// term matches one entry of top.by in SQL, and terms matches a whole list of those.
	term  = regexp.MustCompile(sqlPattern + `(?: asc| desc)?`)
	terms = regexp.MustCompile(`^` + term.String() + `(?:, ` + term.String() + `)*$`)
)

// directions reports for each term of top.by whether it descends.
func directions(by string) (descending []bool) {
	for _, text := range term.FindAllString(by, -1) {
		descending = append(descending, strings.HasSuffix(text, " desc"))
	}
	return descending
}

// removeUnwrapper gives the readers and the table of the unwrapper to the top.
//
// Three texts in the descriptions of downstream steps mention the unwrapper, and would look like an
// edit unless they are updated. They are the right input of a join, the account of what was done to
// a table's rows on their way to the step (dag.TableArg), and the key that the unwrapper has set.
func (c *Conversion) removeUnwrapper(r *ranking) {
	unwrapped, table := "rows, then "+c.plan.Operator(r.unwrapper).Does, r.name+stepname.Rows
	rowKey := formerRowKey(c.plan.Operator(r.name))
	// splitter is the flat_map between a top with windows and its unwrapper, or "".
	c.remove(r.splitter)
	c.remove(r.unwrapper)
	c.rename(map[string]string{r.unwrapper: r.name})

	for _, o := range c.downstream(r.name) {
		o.Does = strings.Replace(o.Does, "join with: "+r.unwrapper+",", "join with: "+r.name+",", 1)
		if did, reads := o.StateArgs[dag.TableArg]; reads && slices.Contains(o.Mirrors, table) {
			o.StateArgs[dag.TableArg] = strings.ReplaceAll(did, unwrapped, "rows")
		}
		// With several rows for a key, the unwrapper had added the position to the key of each row.
		if r.several && rowKey != "" {
			o.Key = withRecordKey(o.Key, rowKey)
		}
	}
}

// withRecordKey replaces former by the plain record key in the description of a step's key, because
// the new top makes that key itself. Behind a union, the description lists the key of each input,
// sorted and without repeats.
func withRecordKey(listed, former string) string {
	if !strings.Contains(listed, former) {
		return listed
	}

	keys := listedKey.FindAllString(strings.ReplaceAll(listed, former, dag.RecordKey)+dag.OrElse, -1)
	slices.Sort(keys)
	return strings.TrimSuffix(strings.Join(slices.Compact(keys), ""), dag.OrElse)
}

// listedKey matches a key and the separator after it, which may also occur inside of SQL.
var listedKey = regexp.MustCompile(`(?s)(?:` + sqlPattern + `|.+?)` + dag.OrElse)

// splitSequence converts the stage Sequence, which keeps the results of each key in order. The old
// stage had one entry for a whole list. Each row now has its own key, and gets a copy of that
// entry. Ties can make a list longer than n, so the longest stored list may decide the number of
// copies.
func (c *Conversion) splitSequence(r *ranking) {
	sequence := c.plan.Operator(r.name + stepname.Sequence)
	if sequence == nil {
		return
	}
	sequence.Key, sequence.KeyMeans = dag.RecordKey, top.RowKeyMeans(sequence.KeyMeans)

	convert := func(stored []keyed.Entries, groups int) keyed.Entries {
		return func(visit func(verb.Entry) error) (err error) {
			// stored[0] has the entries of the stage, and stored[1] those of the top. A packed top
			// has no ties, so its lists have at most n rows.
			rows := r.n
			if !r.state.Packed {
				if rows, err = top.MostRows(stored[1]); err != nil {
					return err
				}
			}
			return stage.SplitSequence(stored[0], groups, func(list []byte) (keys [][]byte) {
				for i := range max(rows, r.n) {
					keys = append(keys, top.RowKey(list, i+1))
				}
				return keys
			})(visit)
		}
	}
	c.sources[sequence.Name] = source{[]string{sequence.Name, r.name}, convert}
}

// convertTable gives the table of a ranking its typed rows. If only the old top has stored those
// rows (a kept table; see kept.go), the table becomes Borrowed: it still stores no rows, and uses
// those of the top.
func (c *Conversion) convertTable(r *ranking, table *blueprint.OperatorBlueprint) {
	var state stage.State
	if json.Unmarshal(table.StateSpec, &state) != nil { // the comparison refuses it
		return
	}

	state.Values, state.Borrowed = r.results.To, isKept(*table)
	table.StateSpec, table.KeptBy, table.RowKeys = jsonOf(state), "", ""
	// Mirrors names the steps from which a state is made. The table is made from the top if the top
	// reads a table, or has the only copy of the rows.
	if r.state.Table || state.Borrowed {
		table.Mirrors = []string{r.name}
	}
	if r.state.Several {
		table.KeyMeans = top.RowKeyMeans(c.plan.Operator(r.name).KeyMeans)
	}

	// sent describes the records in flight from the top to its table. A top with the only copy of
	// the rows sends whole changes, and its table has no entries to convert.
	sent := r.results
	if state.Borrowed {
		sent.Carrier = packed.InChange
	} else {
		c.reshape(table.Name, &state, sent)
	}
	c.inputs[table.Name] = sent
}
