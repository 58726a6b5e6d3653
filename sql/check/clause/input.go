package clause

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file has what passes between a query and its FROM while they are checked. The query gives a
// Context, and gets back an Input: the rows, with the names by which expressions can read them.

// Input is a checked FROM.
type Input struct {
	*relation.Relation
	Names *Scope
	// Alias names the input in a message or a hint.
	Alias string
	// Window is the window, such as a TUMBLE, that the query's GROUP BY can still apply, or nil.
	Window *eventtime.Window
	// Closed is set instead of Window for a window over changing rows. The rows have been assigned
	// to their windows already, and Closed only has the expressions that read the bounds.
	Closed *eventtime.Window
	// OnProcTime is true if the window is on PROCTIME(), and reads the records' own times in its place.
	OnProcTime bool
	// SessionRows is set if Window is a SESSION in FROM. It returns each single row with the bounds
	// of its session, for a query that does not group by them; see sessions.go in package check.
	SessionRows func() *Input
	// Times are the expressions besides the columns that give the event time.
	Times []relation.Column
	// Where is the query's WHERE, without a condition such as rn <= 3 on the ROW_NUMBER of a
	// subquery. That condition has become the limit of a ranking step.
	Where *syntax.Expr
	// Condition is applied before WHERE, and may be nil. Either it drops the rows whose time for
	// Window is null, or it is the WHERE of a view that has Window in its FROM and leaves the
	// grouping to this query.
	Condition *expr.Expr
	// TTL is the longer TTL of the sides of a regular join, or empty.
	TTL string
}

// Context is what an input knows of its query.
type Context struct {
	// Name begins the names of the query's steps. Previously is its former name, from the hint
	// PREVIOUSLY, or empty.
	Name, Previously string
	// Where is the WHERE of the query, or nil if the input must take no conditions from it.
	Where *syntax.Expr
	Hints []syntax.Hint
	// On is the ON of the join of which the input is a side. It is set only if that join drops the
	// rows of this side that have no match, so that the side may apply its conditions early.
	On *syntax.Expr
	// Grouped is true if the query has GROUP BY or DISTINCT. A window in FROM can then leave it to
	// that grouping to assign the rows to windows, instead of making a row for each window.
	//
	// Joined is true for a side of a join. A join needs single, finished rows, so a window in that
	// side is not left to the grouping. The steps for the rows of a window and for MATCH_RECOGNIZE
	// also get the alias of the side in their names.
	Grouped, Joined bool
	// LookedUp is true for the table after FOR SYSTEM_TIME AS OF. A filesystem or jdbc table then
	// stays a table with a key. Anywhere else it is read as a stream of its rows.
	LookedUp bool
	// Misplaced is true for a join in FROM a, b, c that has no equality as written, but would have
	// one in another order. Package check has warned of it already, so the join does not warn that
	// it compares all pairs of rows.
	Misplaced bool
}

// TimedColumns returns the columns from which an expression over in gets its timing. An Input has
// no Names if the checker has made it for a step of its own, such as the grouping for a DISTINCT.
func (in *Input) TimedColumns() []relation.Column {
	if in.Names == nil {
		return in.Columns
	}
	return slices.Concat(in.Names.Columns, in.Times)
}

// NewSide makes in a side of a join or of an UNNEST. Each column gets a field whose name starts
// with prefix, such as l_price, and is plain enough for join.select of a pipeline file. The side
// stores only the columns that the query reads, so each column adds itself to Side.Used when an
// expression first refers to it. at is the position in the script for those fields.
func NewSide(in *Input, prefix string, at syntax.Pos) *relation.Side {
	s := &relation.Side{
		Input: in.Relation, Alias: in.Alias,
		Used: map[string]relation.Column{}, Fields: relation.FieldSet{},
	}
	windows := map[*eventtime.Window]*eventtime.Window{}
	joins := map[*eventtime.JoinID]*eventtime.JoinID{}
	for _, original := range in.Names.Columns {
		column, name := original, cmp.Or(original.CarriedAs, original.Name)
		if !relation.PlainField.MatchString(name) {
			name = expr.ShortHash(name)
		}
		field := s.Fields.Claim(prefix + name)
		column.CarriedAs, column.Read = field, expr.Stored(original.Read, expr.Field, field)
		column.IsProcTime = original.IsProcTime || relation.IsProcTime(original.Read, nil)
		column.Use = func() {
			if _, done := s.Used[field]; !done {
				value := original.Reference()
				value.Pos, s.Used[field] = at, relation.Column{Field: field, Value: value}
			}
		}
		// Windows and join IDs are compared by address. In a self-join, both sides have the same
		// ones, although two joined rows may be in different windows, or be different results of one
		// full join. So each side gets its own copies.
		if w := column.Timing.Window; w != nil {
			own := *w
			windows[w] = cmp.Or(windows[w], &own)
			column.Timing.Window = windows[w]
		}
		if j := column.Timing.Absent.Join; j != nil {
			joins[j] = cmp.Or(joins[j], new(eventtime.JoinID))
			column.Timing.Absent.Join = joins[j]
		}
		s.Columns = append(s.Columns, column)
	}
	return s
}

// Borrowed returns the conditions of the query's WHERE that read only the columns in names. A join
// takes its key from those in FROM a, b WHERE a.id = b.id. WHERE still checks them all, so a
// condition with a call such as RAND() is left out: it would have another value each time.
func (b *Builder) Borrowed(q Context, names *Scope) (conditions []*expr.Expr) {
	within := *names
	// If a further join follows, names lacks the columns of its input. A name must then match
	// exactly, also in case, because it may mean one of those columns.
	within.exact = q.Joined
	for _, e := range syntax.SplitAnd(q.Where) {
		trial := bind.Binder{Report: &syntax.Report{}, Weight: b.Weight, Zone: b.Zone}
		if bound := trial.Bind(&within, e); !bound.Has(expr.HasError|expr.HasAggregate) && !bound.Contains(expr.IsSupplied) {
			conditions = append(conditions, trial.Conjuncts(bound)...)
		}
		// An unknown name costs a search through all names, so each error adds to the weight, at a
		// rough 16 per name. A query with many conditions and many joins then hits the limit instead of
		// taking very long.
		b.Weight = trial.Weight + 16*len(trial.Errors)*len(names.Names)
		if b.Exhausted() {
			b.Errorf(e.Pos, "WHERE is too large to search it for the conditions of each join; move those to ON")
			return nil
		}
	}
	return conditions
}
