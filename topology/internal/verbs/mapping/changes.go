package mapping

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const toChangelog, codesOption = "to_changelog", "op_codes"

// changeKind tells what has happened to a row. kindKeys has the key of each in op_codes.
type changeKind uint8

const (
	inserted changeKind = iota
	replaced
	replacing
	deleted
)

var kindKeys = [...]string{"insert", "update_before", "update_after", "delete"}

// ChangelogVerb returns the definition of to_changelog. Unlike table: false, it has the old row of a change,
// and tells an insert from an update.
func ChangelogVerb() verb.Verb {
	codes := []verb.Property{{Name: "field", Required: true, Doc: "Name of the field that gets the code."}}
	docs := [...]string{"a new row", "the old row of an update", "the new row of an update", "a deleted row"}
	for kind, doc := range docs {
		codes = append(codes, verb.Property{Name: kindKeys[kind], Doc: "Code for " + doc + ", as an expression."})
	}
	return verb.Verb{
		Property: verb.Property{
			Name: toChangelog, Form: verb.Map,
			Doc: "Like map with named expressions, but turns the changes of a table into a stream. " +
				"An update has a record for its old row, and then one for its new row.",
		},
		Options: []verb.Property{{
			Name: codesOption, Form: verb.Section, Required: true, Keys: codes,
			Doc: "Marks each record with the kind of its change. A kind without a code has no records.",
		}},
		Roles:   verb.Roles{toChangelog: verb.RoleColumns},
		Compile: compileChangelog,
	}
}

func compileChangelog(c *verb.Compiler) verb.Compiled {
	arg, given := c.Args.Get(toChangelog), c.Args.Get(codesOption)
	field := given.Get("field")
	switch {
	case !c.In.Table:
		c.Errorf(arg, "needs a table; for a stream, use map")
	case c.HasKey:
		c.Errorf(arg, "keeps the keys of its table; move key to the next operator")
	case arg.Get(field.Text).Given():
		c.Errorf(field, "%s has the field %s already; choose another name", toChangelog, field.Text)
	}

	out, values := columns(c, arg.Items)
	codes, column := compileCodes(c, given)
	out.Columns = append(out.Columns, column)
	return verb.Compiled{
		Output: out, Tables: verb.Changes,
		Traits: verb.Traits{RejectsCleanly: true, Nondeterminism: &verb.Nondeterminism{
			Kind: "changes", Cause: arg,
			Text: "The changes of a table can differ in a replay, if its topic has been compacted or its rows " +
				"are made from several partitions. They lead to the same rows.",
		}},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			l := &changeLister{reject: ctx.Reject}
			for kind, code := range codes {
				if code != nil {
					l.projections[kind] = projection(ctx, append(slices.Clip(values), code))
				}
			}
			return l, nil
		},
	}
}

// compileCodes returns the code of each kind of change, or nil, and the column that has them.
func compileCodes(c *verb.Compiler, given verb.Arg) (codes [len(kindKeys)]verb.Expression, column verb.Column) {
	column = verb.Column{Name: given.Get("field").Text, Origin: &verb.Origin{Means: "the code of the change:"}}
	for kind, key := range kindKeys {
		a := given.Get(key)
		if !a.Given() {
			continue
		}
		code := c.Expression(a)
		if code == nil {
			continue
		}
		if column.Origin.From != nil && code.Type() != column.Type {
			c.Errorf(a, "the code is of type %s, and an earlier one is %s; use one type", code.Type(), column.Type)
		}
		codes[kind], column.Type = code, code.Type()
		column.Origin.From = append(column.Origin.From, code)
		column.Origin.Means += " " + key + " " + strconv.Quote(c.Meaning(code))
	}
	if len(given.Items) < 2 {
		c.Errorf(given, "has no code, expected at least one such as delete: '\"d\"'")
	}
	return codes, column
}

// changeLister replaces each change by the records of its rows.
type changeLister struct {
	// projections has nil for each kind without a code.
	projections [len(kindKeys)]*step.Project
	reject      step.Reject
	out         []record.Record
}

// Process implements verb.Operator. A change that fails has no record at all.
func (l *changeLister) Process(b *record.Batch) error {
	in := b.Records
	l.out = l.out[:0]
	for i := range in {
		first := len(l.out)
		cause := l.list(b, &in[i])
		if cause == nil {
			continue
		}
		l.out = l.out[:first]
		if err := step.Refuse(l.reject, &in[i], cause); err != nil {
			return err
		}
	}
	clear(in)
	b.Records, l.out = l.out, in
	return nil
}

// list adds the records of the change in r to l.out. A row that becomes final does not change.
func (l *changeLister) list(b *record.Batch, r *record.Record) (err error) {
	defer step.Recover(&err)
	before, after, err := change.Rows(r.Value)
	switch {
	case err != nil, change.IsFinal(r.Value), change.Same(before, after):
		return err
	case before == nil:
		return l.add(b, r, inserted, after)
	case after == nil:
		return l.add(b, r, deleted, before)
	}
	if err := l.add(b, r, replaced, before); err != nil {
		return err
	}
	return l.add(b, r, replacing, after)
}

func (l *changeLister) add(b *record.Batch, r *record.Record, kind changeKind, row []byte) error {
	project := l.projections[kind]
	if project == nil {
		return nil
	}
	l.out = append(l.out, *r)
	result := &l.out[len(l.out)-1]
	result.Value = row
	_, err := project.Apply(b, result)
	return err
}

// Barrier implements verb.Operator: nothing is held back.
func (*changeLister) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
