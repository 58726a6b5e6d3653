package lookup

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A lookup may have conditions besides its key. Weir can check them all, but it is cheaper if the
// database leaves out the rows that fail. So each condition that can be translated is offered to
// the database. Its answer tells which ones it has decided, and Weir checks the rest.

// conditions holds the compiled options lookup.on and lookup.prefilter. They are evaluated on a
// joined result, which has the fields of lookup.keep and then the columns of the table.
type conditions struct {
	scope *expression.Scope
	// on has the conditions that a match must meet.
	on []condition
	// arguments are the values of a record that the database needs for its conditions.
	arguments []*expression.Program
}

// condition is checked by Weir, unless the database has decided it.
type condition struct {
	*expression.Program
	// offered is the index in dblookup.Options.Conditions, or notOffered.
	offered int
}

// notOffered is one past the last valid index of a condition, so dblookup.Decided.Has is always
// false for it, and Weir checks the condition itself.
const notOffered = dblookup.MaxConditions

// reads reports whether the condition may read a field.
func (c condition) reads(field string) bool {
	return c.SQL() == nil || expr.ReadsField(c.SQL(), field)
}

// kinds has the type of lookup.columns for each SQL type that the database can compare.
var kinds = map[types.Kind]schema.Kind{
	types.Boolean: schema.Bool, types.TinyInt: schema.Int, types.SmallInt: schema.Int, types.Int: schema.Int,
	types.BigInt: schema.Int, types.Decimal: schema.Decimal, types.Double: schema.Float, types.String: schema.String,
	types.Bytes: schema.Bytes, types.Time: schema.Time, types.Date: schema.Date, types.Timestamp: schema.Timestamp,
	types.TimestampLTZ: schema.Timestamp,
}

// readConditions compiles lookup.on and lookup.prefilter, and offers their parts to the database.
func (c *compiler) readConditions() {
	c.scope = expression.NewScope(c.result)
	for _, p := range c.conjuncts(c.section.Get("on")) {
		c.on = append(c.on, condition{p, c.offer(p.SQL())})
	}

	prefilter := c.section.Get("prefilter")
	// A prefilter lets the database leave out rows that a later filter would drop. In a left join,
	// that could turn a match into a result with nulls, which the filter may pass.
	if prefilter.Given() && (c.outer || c.overTable) {
		c.Errorf(prefilter, "needs an inner lookup for a stream; use lookup.on")
	}
	for _, p := range c.conjuncts(prefilter) {
		c.offerRepeated(p.SQL())
	}
}

// needsAllRows reports whether a condition is hidden from the database, and may hold for only some
// rows of a key.
func (c *compiler) needsAllRows(on condition) bool {
	e := on.SQL()
	return on.offered == notOffered && (e == nil || e.Contains(c.isColumn) || !e.Repeatable())
}

// offerRepeated offers a condition that a later filter checks again. It marks the condition as
// Repeated, which the database gets only if it evaluates the condition exactly as Weir does.
// Otherwise the database could withhold a row that the filter would keep.
func (c *compiler) offerRepeated(e *expr.Expr) {
	// A cast to DOUBLE may round, and translate drops a cast that widens. The database would then
	// compare other values than the later filter.
	rounds := func(part *expr.Expr) bool { return part.Op == expr.Cast && part.Type.Kind == types.Double }
	if e.Contains(rounds) {
		return
	}
	if i := c.offer(e); i != notOffered {
		c.table.Conditions[i].Repeated = true
	}
}

// conjuncts compiles a condition, and splits one in SQL at each AND.
func (c *compiler) conjuncts(given verb.Arg) (parts []*expression.Program) {
	if !given.Given() {
		return nil
	}

	whole, err := c.scope.Compile(given.Text)
	switch {
	case err != nil:
		c.Errorf(given, "%v", err)
		return nil
	case whole.Type() != row.Bool && whole.Type() != row.Any:
		c.Errorf(given, "the expression is of type %s, expected a condition", whole.Type())
		return nil
	// Only SQL can be split. A condition with guards, which excuse its errors for some records,
	// stays whole too, because its parts would lose them.
	case whole.SQL() == nil, whole.Unguarded() != whole:
		return []*expression.Program{whole}
	}

	for _, e := range whole.SQL().Conjuncts() {
		part, err := c.compileSQL(e)
		if err != nil { // printed again, the part may exceed a limit of the compiler
			return []*expression.Program{whole}
		}
		parts = append(parts, part)
	}
	return parts
}

func (c *compiler) compileSQL(e *expr.Expr) (*expression.Program, error) {
	return c.scope.Compile("sql(" + strconv.Quote(e.FullText()) + ")")
}

// offer asks the database to check e, which may be nil. It returns the index of e among the
// database's conditions, or notOffered if Weir must check e itself.
func (c *compiler) offer(e *expr.Expr) int {
	hasDatabase := c.api == nil && !c.section.Get("stand_in").Given()
	// A condition that reads no column of the table cannot tell its rows apart.
	if !hasDatabase || !e.Contains(c.isColumn) || len(c.table.Conditions) == dblookup.MaxConditions {
		return notOffered
	}

	earlier := len(c.arguments)
	translated := c.translate(e)

	// Each argument becomes a part of the cache's key, which lowers the hit rate. With a cache, a
	// condition that needs arguments is therefore offered only if it reads a string column. Weir
	// cannot know the database's rules for comparing strings.
	isString := func(part *expr.Expr) bool { return c.isColumn(part) && part.Type.Kind == types.String }
	spoilsCache := c.cache.rows > 0 && len(c.arguments) > earlier && !e.Contains(isString)
	if translated == nil || spoilsCache {
		c.arguments = c.arguments[:earlier]
		return notOffered
	}

	c.table.Conditions = append(c.table.Conditions, translated)
	return len(c.table.Conditions) - 1
}

// isColumn reports whether e is a column of the database table. In a result, those columns come
// after the fields of lookup.keep.
func (c *compiler) isColumn(e *expr.Expr) bool {
	return e.Op == expr.Field && c.result.Fields.Index(e.Name) >= len(c.keep)
}

// translate returns e in the form for the database, or nil if the database cannot compute it. It
// adds to c.arguments each part of e that depends only on the record.
func (c *compiler) translate(e *expr.Expr) *dblookup.Expr {
	switch {
	case e.Type.IsComposite(), e.Type.IsInterval(), e.ComparesTextWithNumber():
		return nil
	case !e.Contains(c.isColumn):
		return c.translateValue(e)
	case e.Op == expr.Field:
		return c.translateColumn(e)
	case e.Op == expr.Cast && types.Widens(e.Args[0].Type, e.Type):
		return c.translate(e.Args[0])
	case e.Op == expr.Call && c.table.Database.Supports(e.Name):
		return c.translateCall(e)
	}
	return nil
}

// translateColumn returns nil if e reads the column as another type than lookup.columns declares.
func (c *compiler) translateColumn(e *expr.Expr) *dblookup.Expr {
	declared := c.table.Columns[c.result.Fields.Index(e.Name)-len(c.keep)]
	if declared.Type.Kind != kinds[e.Type.Kind] {
		return nil
	}
	return &dblookup.Expr{Op: dblookup.Column, Name: declared.Name, Kind: declared.Type.Kind}
}

// translateCall translates a call of a function or an operator. It returns nil if one of the
// operands cannot be translated.
func (c *compiler) translateCall(e *expr.Expr) *dblookup.Expr {
	operands := e.Args
	if e.Calls("LIKE", "ILIKE") && len(operands) == 2 {
		operands = append(slices.Clip(operands), expr.StringLiteral("")) // no escape character
	}

	call := &dblookup.Expr{Op: e.Name}
	for _, operand := range operands {
		call.Args = append(call.Args, c.translate(operand))
	}
	if slices.Contains(call.Args, nil) {
		return nil
	}
	return call
}

// translateValue translates an expression that reads no column of the table. Weir computes a
// constant now, and any other value for each record, as an argument of the query. The result is nil
// if the value is not repeatable or cannot be sent.
func (c *compiler) translateValue(e *expr.Expr) *dblookup.Expr {
	p, err := c.compileSQL(e)
	if err != nil || !e.Repeatable() {
		return nil
	}

	kind := kinds[e.Type.Kind]
	if !e.Constant() {
		c.arguments = append(c.arguments, p)
		// Index is a position in a dblookup.Key, where the arguments follow the values of lookup.by.
		return &dblookup.Expr{Op: dblookup.Argument, Kind: kind, Index: len(c.by) + len(c.arguments) - 1}
	}

	frame := c.scope.Frame(nil)
	frame.Load(new(record.Record))
	encoded, ok := appendArgument(nil, p, frame)
	if !ok {
		return nil
	}
	text, _ := cutArgument(encoded)
	return &dblookup.Expr{Op: dblookup.Constant, Kind: kind, Text: text}
}

// An encoded argument starts with one of these bytes. A part follows hasValue.
const (
	// isNull is the whole argument.
	isNull byte = iota
	hasValue
)

// appendArgument reports false if p fails, or gives a value that cannot be sent.
func appendArgument(dst []byte, p *expression.Program, f *expression.Frame) (_ []byte, ok bool) {
	v, err := p.Eval(f)
	if err != nil || v.IsNull() {
		return append(dst, isNull), err == nil
	}
	return appendKeyPart(append(dst, hasValue), v, kinds[p.SQL().Type.Kind])
}

// cutArgument returns nil for null.
func cutArgument(list []byte) (text, rest []byte) {
	if list[0] == isNull {
		return nil, list[1:]
	}
	return cutPart(list[1:])
}
