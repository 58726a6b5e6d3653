package pglookup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/dblookup"
)

// statement is the SQL of a lookup. A row of its result has the position of a key, from 1, the
// values of the columns, and then a null of the type of each column. The values are JSON, so only
// the nulls can show that a column's type has changed; see isOutdated.
type statement struct {
	catalog *catalog
	// key has the columns that are compared, and columns has those that are read.
	key, columns []column
	// selected is the list of the values and the nulls.
	selected   string
	parameters []parameter
	// conditions are the terms of the WHERE clause: those of the key, and then the further ones.
	conditions []string
	// decided has a bit for each of the lookup's further conditions that the statement checks.
	decided dblookup.Decided
}

// newStatement returns the statement that compares only the key.
func newStatement(c *catalog, o *dblookup.Options) (*statement, error) {
	s := &statement{catalog: c}
	for i, f := range o.Key {
		compared, err := c.column(f.Name)
		if err != nil {
			return nil, err
		}
		s.key = append(s.key, compared)
		value := s.addParameter(i, compared.keyType(f.Type.Kind))
		s.conditions = append(s.conditions, compared.sql()+" = "+value)
	}

	var values, nulls []string
	for _, f := range o.Columns {
		read, err := c.column(f.Name)
		if err != nil {
			return nil, err
		}
		s.columns = append(s.columns, read)
		value := read.readable(f.Type.Kind)
		// bpchar is char(n). A cast to text removes its padding.
		if read.typeName == "bpchar" && slices.Contains(o.Unpadded, f.Name) {
			value += "::text"
		}
		values = append(values, "to_json("+value+")")
		nulls = append(nulls, "CASE WHEN false THEN "+read.sql()+" END")
	}
	s.selected = strings.Join(slices.Concat(values, nulls), ", ")
	return s, nil
}

// narrowed adds those further conditions of the join that the server accepts. If arguments is true,
// it takes the conditions that read values of the record, and otherwise the rest. It returns s
// itself if it adds none.
func (s *statement) narrowed(
	ctx context.Context, pg *pgconn.PgConn, all []*dblookup.Expr, arguments bool,
) (*statement, error) {
	accepted := s
	for i, e := range all {
		// Weir checks a repeated condition again by its own rules. The server gets it only if it
		// has the same rules, or it could withhold a row that Weir would keep.
		if e.HasArguments() != arguments || e.Repeated && !s.catalog.agrees(e, false) {
			continue
		}

		next := *accepted
		sql, ok := next.render(e, column{})
		if !ok {
			continue
		}
		next.conditions = append(slices.Clip(next.conditions), sql)
		next.decided |= 1 << i

		// A type may lack the operator, or be unable to hold a constant.
		_, err := pg.Prepare(ctx, "", next.joined(), nil)
		if err == nil {
			accepted = &next
		} else if !mayBeOfKey(err) && !hasState(err, invalidStatement) {
			return nil, err
		}
	}
	return accepted, nil
}

// addParameter returns the SQL for the part of a Key at index.
func (s *statement) addParameter(index int, typeName string) string {
	s.parameters = append(slices.Clip(s.parameters), parameter{index, typeName})
	return fmt.Sprint("k.k", len(s.parameters))
}

// keys returns the SQL that turns the arrays in the parameters into a table k, with a row for each
// key.
func (s *statement) keys() string {
	var arrays, names []string
	for i, p := range s.parameters {
		arrays = append(arrays, fmt.Sprintf("$%d::%s[]", i+1, p.typeName))
		names = append(names, fmt.Sprint("k", i+1))
	}
	return fmt.Sprintf("unnest(%s) WITH ORDINALITY AS k(%s, n)", strings.Join(arrays, ", "), strings.Join(names, ", "))
}

// joined returns the form that leaves the kind of join to the planner. The planner never moves the
// condition of a join below GROUP BY, DISTINCT or a window, so it computes such a view whole.
func (s *statement) joined() string { return s.text("") }

// perKey returns the form that runs a query for each key. Without an index, each is a full scan.
func (s *statement) perKey() string { return s.text(" OFFSET 0") }

// text returns the SQL of s. fence ends the subquery: OFFSET 0 there keeps the planner from turning
// it into a join. The LIMIT lets one row too many through, so that an excess is noticed.
func (s *statement) text(fence string) string {
	return fmt.Sprintf("SELECT k.n, r.* FROM %s, LATERAL (SELECT %s FROM %s AS t WHERE %s%s) AS r LIMIT %d",
		s.keys(), s.selected, s.catalog.table, strings.Join(s.conditions, " AND "), fence, dblookup.MaxRows+1)
}

// isOutdated reports whether the fields of a result show that a column has another type by now.
func (s *statement) isOutdated(fields []pgconn.FieldDescription) bool {
	if len(fields) < len(s.columns) { // the statement has failed
		return false
	}
	nulls := fields[len(fields)-len(s.columns):]
	return !slices.EqualFunc(nulls, s.columns, func(f pgconn.FieldDescription, c column) bool {
		return strconv.FormatUint(uint64(f.DataTypeOID), 10) == c.typeOID
	})
}
