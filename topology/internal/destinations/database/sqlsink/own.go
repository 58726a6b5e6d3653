package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// A sink with the user's SQL (Spec.RunsStatement) writes as one that appends: each partition has a
// writer, which applies every record once and in order, and parks nothing. There are two forms.
//
// With Spec.Update, the sink describes its table as usual, and puts the user's assignments into its upsert.
//
// With Spec.Statement, the columns of the description are the parameters of that statement, and not the
// columns of the table. A record thus becomes a row of parameters through the usual conversions.
//
// The rows of the table do not tell what the SQL has done, which may be in other tables too. So the sink
// never starts again from the beginning of its topic unless an administrator says so.

// Int32Digits is the precision that marks a field as an integer of 32 bits. PostgreSQL does not pass a
// bigint to a function that takes an integer.
const Int32Digits = 10

// ownStatement is Spec.Statement as the database gets it.
type ownStatement struct {
	sql string
	// parameters has the indexes of all columns, and byField those that each known field fills.
	parameters []int
	byField    map[string][]int
}

// readForStatement returns the description for a sink with its own statement.
func readForStatement(ctx context.Context, c session, target *sqltable.Spec) (*table, error) {
	found, err := readTable(ctx, c, &sqltable.Spec{Table: target.Table})
	if errors.Is(err, errNoTable) {
		err = errors.New("the table does not exist; name one that the statement writes")
	}
	if err != nil {
		return nil, err
	}

	t := &table{
		target: target, dialect: found.dialect, name: found.name, read: found.read,
		byName: map[string]int{}, own: &ownStatement{byField: map[string][]int{}},
	}
	for _, f := range target.Fields {
		t.own.byField[f.Name] = nil
	}
	for i, p := range target.Statement.Text.References() {
		t.columns = append(t.columns, column{name: p.Name, always: true})
		t.own.parameters, t.own.byField[p.Name] = append(t.own.parameters, i), append(t.own.byField[p.Name], i)
	}
	if err := c.describeStatement(ctx, t); err != nil {
		return nil, fmt.Errorf("check the sink's statement: %w", err)
	}

	for i := range t.columns {
		p, field := &t.columns[i], t.fieldType(t.columns[i].name)
		p.jsonText, p.rounds = jsonTextOf(field), p.mayRound(p.scalarOf(field), target.RefusesTimes)
		p.cuts = p.rounds && p.class == timestampClass && target.CutsTimes
	}
	return t, nil
}

// fieldType returns the type of a known field.
func (t *table) fieldType(name string) *schema.Type {
	return (&schema.Type{Fields: t.target.Fields}).Field(name)
}

// setParameters fills the parameters of the sink's statement from a JSON object. It ignores the fields
// that the statement does not use.
//
// A missing field is null, as in a record from before the field was added. But if the record has a value
// in a field that the sink does not know, an edit may have renamed that field, and null would be wrong.
func (b *batch) setParameters(t *table, row []cell, value []byte) error {
	var unknown string
	err := lazyjson.Members(value, func(name, value []byte) error {
		parameters, isKnown := t.own.byField[string(name)]
		if !isKnown && !isNull(value) && !t.target.Open {
			unknown = string(name)
		}
		for _, i := range parameters {
			if err := b.setCell(&t.columns[i], &row[i], value); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || unknown == "" {
		return err
	}

	if i := slices.IndexFunc(row, func(c cell) bool { return c.state == absent }); i >= 0 {
		return fmt.Errorf("the record has the field %w and lacks %s, so it is older than an edit; "+
			"run the former statement until the sink has no lag", redact.Wrap(errors.New(shorten(unknown))), t.columns[i].name)
	}
	return nil
}

// bindUpdate returns the assignments and the condition of Spec.Update in SQL. name writes a column of
// the table, and reference writes its new or its stored value.
func (t *table) bindUpdate(
	name func(string) string, reference func(column string, isStored bool) string,
) (columns, values []string, condition string) {
	spell := func(written string) string {
		if i, ok := t.find(written); ok {
			written = t.columns[i].name
		}
		return name(written) // the server reports a column that it lacks
	}
	write := func(p sqltable.Piece) string { return reference(spell(p.Name), p.Stored) }

	for _, a := range t.target.Update.Set {
		columns, values = append(columns, spell(a.Column)), append(values, "("+a.Value.Render(write)+")")
	}
	return columns, values, t.target.Update.If.Render(write)
}

// checkNoneParked returns an error if the sink has parked changes from before it got the user's SQL.
// A retry would apply them after the later records of their keys.
func (s *Sink) checkNoneParked(ctx context.Context, c *conn, t *table) error {
	parking, err := s.parkingPartitions(ctx, c, t)
	if err != nil || len(parking) == 0 {
		return err
	}
	return fmt.Errorf("partition %d has parked changes from before the sink had its statement or DO UPDATE; "+
		"run the former sink until it has written them", parking[0].Partition)
}

// checkNotRun runs before a partition gets its first offset. It returns an error if the sink has no
// offsets of the topic at all, although the topic has been written before.
func (w *writer) checkNotRun(ctx context.Context, c *conn, t *table, first record.Position, delivered bool) error {
	stored := w.offsets(c, t)
	found, err := hasAny(stored.query(ctx, "SELECT 1 FROM "+stored.name()+stored.ofTable()+" AND topic = $3", w.topic))
	if err != nil || found {
		return err
	}
	from, err := stored.findOriginal(ctx, first)
	if err != nil {
		return fmt.Errorf("look for other tables with the records of the topic: %w", err)
	}

	const problem = "table %s has no offsets of topic %s, so the sink would apply its earlier records a second time; "
	proceed, begin := stored.waysToStart(from, first, w.partitions)
	switch {
	case from.offset > 0 && from.name != t.name: // for the same table, another writer has just started
		return fmt.Errorf(problem+"to continue where the sink of %s has stopped, run: %s; to apply them all, run: %s",
			t.name, w.topic, from.name, stored.asMove(proceed, from), begin)
	case delivered:
		return fmt.Errorf(problem+"restore its rows of %s together with the data; to apply them all, run: %s",
			t.name, w.topic, sqltable.OffsetsTable, begin)
	}
	return nil
}

// asMove turns proceed, the statement that copies the offsets of the original table, into two that move
// those of the topic. If the original kept them, a return to its name would apply all later records again.
func (o offsets) asMove(proceed string, from original) string {
	ofTopic := " AND topic = " + o.literal(o.topic)
	return fmt.Sprintf("%s%s; DELETE FROM %s WHERE table_name = %s%[2]s",
		proceed, ofTopic, o.conn.dialect().quoteTable(offsetsName(from.name)), o.literal(from.name.Table))
}
