package query

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// weir sql writes to no topic. It keeps the rows that a script inserts into a table in memory
// instead (tabledef.Table.InMemory), and the query reads them like a file.

// insertedRows holds the JSON lines of a table with tabledef.Table.InMemory.
type insertedRows struct{ lines []byte }

// Write implements io.Writer.
func (r *insertedRows) Write(p []byte) (int, error) {
	if len(r.lines)+len(p) > maxStandInBytes {
		return 0, errors.New("INSERT gives a table more than 256 MiB of rows; use a view, or run a job")
	}

	r.lines = append(r.lines, p...)
	return len(p), nil
}

// runInserts computes the rows of t, if that table is in memory and has no rows yet. Each INSERT
// runs to its end as a query of its own, which calls runInserts for the tables that it reads. The
// entry of t in s.inputs.inserted is nil meanwhile, so a call that finds a nil entry is in a cycle.
func (s *session) runInserts(ctx context.Context, t *tabledef.Table) (err error) {
	if t == nil || !t.InMemory {
		return nil
	}
	if in, begun := s.inputs.inserted[t.Pos]; in != nil {
		return nil
	} else if begun {
		return s.refuse(t.Pos, "the rows of "+t.Name+" depend on themselves; insert them into another table")
	}
	s.inputs.inserted[t.Pos] = nil

	var rows insertedRows
	for _, out := range s.script.Inserts {
		if out.Target.Origin != t.Origin { // Origin identifies a table, also after ALTER TABLE
			continue
		}
		if out.Metadata != nil {
			return s.refuse(out.Metadata[0].Name.Pos, "weir sql cannot insert METADATA; make it a plain column, or run a job")
		}
		if err := s.selecting(out.Relation, &rows).answer(ctx); err != nil {
			return err
		}
	}

	s.inputs.inserted[t.Pos], err = ReadFile(t.Name, bytes.NewReader(rows.lines), func(string) {})
	return err
}

// selecting returns a session that writes the final rows of r.
func (s *session) selecting(r *relation.Relation, to *insertedRows) *session {
	inner := *s
	inner.Final, inner.JSON, inner.Out = true, true, to
	inner.inputs.Options = &inner.Options
	inner.script = new(*s.script)
	inner.script.Last = []*relation.Output{{Relation: r}}
	return &inner
}

func (s *session) refuse(at syntax.Pos, message string) error {
	s.report.Errorf(at, "%s", message)
	return s.flush()
}

// warnOfInserts says what becomes of the INSERT statements into tables with a connector.
func (s *session) warnOfInserts() {
	inserts := s.script.Inserts
	switch {
	case slices.ContainsFunc(inserts, isSkipped):
		s.Warn("weir sql writes no topic, and skips the INSERT statements")
	case slices.ContainsFunc(inserts, func(out *relation.Output) bool { return out.Target.Topic != "" }):
		s.Warn("weir sql writes no topic; the rows of the INSERT statements stay in memory")
	}
}

// InsertsInMemory reports whether a script is valid, has no query, and inserts only into tables in
// memory. It then warns if one of those tables has a topic.
func InsertsInMemory(ctx context.Context, o Options) bool {
	s, err := checked(ctx, o, (*session).isUnnamedNested)
	defer s.close()
	if err != nil || s.script == nil || s.script.Last != nil || slices.ContainsFunc(s.script.Inserts, isSkipped) {
		return false
	}

	s.warnOfInserts()
	return true
}

// isSkipped reports whether weir sql does not run an INSERT, because its table is not in memory.
func isSkipped(insert *relation.Output) bool { return !insert.Target.InMemory }
