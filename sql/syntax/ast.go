// Package syntax parses SQL scripts and expressions. It recognizes the constructs of the dialect that
// Weir cannot run, and refuses each by name; see unsupported.go.
//
// The dialect follows Flink SQL. The parser is recursive descent (parser.go): a method "reads" a
// construct by consuming its tokens. The tree (ast.go) is unchecked. "The checker" is the packages
// check and bind, which resolve its names and types.
//
// The parser also reads canonical texts. A canonical text spells a checked expression in one fixed
// way, with a cast after each field, as in (price::BIGINT + 1); see package expr. Such texts appear
// as sql("...") in the pipeline that a script compiles to, and checkpoints store them. A field
// there may be named like a keyword that is not reserved, so the parser takes such a word for a
// name if :: follows it.
package syntax

import "github.com/weirstream/weir/internal/facts/types"

// Pos is a byte offset in the text that was parsed.
type Pos int

// Name is an identifier. Its Text is empty if an optional name is absent.
type Name struct {
	Pos    Pos
	Text   string
	Quoted bool
}

// Statement is a *CreateTable, a *Function, a *View, an *Index, a *Drop, an *Insert, a *Select, an
// *Option for SET, an *Unset for RESET, a *Show, or an *Explain.
type Statement interface{ statement() }

func (*CreateTable) statement() {}
func (*View) statement()        {}
func (*Insert) statement()      {}
func (*Select) statement()      {}
func (*Option) statement()      {}
func (*Explain) statement()     {}

// CreateTable declares a topic or a file.
type CreateTable struct {
	// Alters is true for ALTER TABLE, which is parsed as a table that is LIKE its former self, and
	// replaces it.
	Alters bool
	// OfView is true for the table that the checker makes for a materialized view.
	OfView bool
	// DerivesKey is true if PrimaryKey comes from the query of that view, and so may be null.
	DerivesKey bool

	Name        Name
	IfNotExists bool
	Columns     []ColumnDef
	PrimaryKey  []Name
	// Watermark is nil without WATERMARK FOR TimeColumn.
	Watermark  *Expr
	TimeColumn Name
	Options    []Option
	// Stored is nil unless the table is in an Iceberg catalog.
	Stored *Stored
	// PartitionedBy is nil without that clause.
	PartitionedBy []Name
	// Distributed is true with the clause DISTRIBUTED, which has no effect but a warning.
	Distributed bool
	// Like and Query are nil without LIKE and AS.
	Like  *Like
	Query *Select
}

// ColumnDef declares a column. It has either Type or Computed.
type ColumnDef struct {
	Name     Name
	Type     types.Type
	Computed *Expr
	// Metadata names the attribute of the Kafka record that the column holds.
	Metadata string
	// Virtual is true for METADATA ... VIRTUAL, a column that INSERT does not write.
	Virtual, NotNull bool

	// Spelling has the keywords and symbols of the type in upper case, each after a space. It tells
	// apart declarations that have the same Type, such as FLOAT and DOUBLE.
	Spelling string
	// Singles has an entry for each floating-point type in the declared type, in the written order.
	// It is true for FLOAT and REAL, which have 32 bits outside Weir.
	Singles []bool
	// Lengths has an entry for each string or binary type within the type, from left to right. It is
	// the n of VARCHAR(n) and the like, or NoLength.
	Lengths []int
	// TimeDigits has the declared precision of each TIME within the type, or -1 if it states none.
	// The field Type cannot tell that, because it keeps at most 3 digits of a TIME.
	TimeDigits []int
}

// Option is 'key' = 'value'. The value may be a secret.
type Option struct {
	Pos        Pos
	Key, Value string
}

// View is CREATE VIEW, or one entry of WITH.
type View struct {
	Name        Name
	IfNotExists bool
	Columns     []Name
	Query       *Select
	// Only a Materialized view can have Options, and only one with Options a PrimaryKey.
	Materialized bool
	Options      []Option
	PrimaryKey   []Name
}

// Insert is INSERT INTO.
type Insert struct {
	Table   Name
	Columns []Name
	Query   *Select
	// OnConflict is the word after ON CONFLICT DO, in upper case. It is absent without that clause.
	OnConflict Name
	// Update is set for ON CONFLICT DO UPDATE.
	Update *ConflictUpdate
}

// DoNothing is the action in ON CONFLICT DO NOTHING, which leaves the existing row of a key alone.
const DoNothing = "NOTHING"

// Deduplicate is the action in ON CONFLICT DO DEDUPLICATE, which keeps the latest row of each key.
// An INSERT without ON CONFLICT does the same.
const Deduplicate = "DEDUPLICATE"

// Explain holds one *Select, or any number of *Insert.
type Explain struct {
	Pos        Pos
	Statements []Statement
}

// Select is a query.
type Select struct {
	Pos      Pos
	With     []*View
	Hints    []Hint
	Distinct bool
	Items    []Item
	// From, Where and Having are nil if they are absent.
	From          *From
	Where, Having *Expr
	// Grouped is true with GROUP BY, even if its list is ().
	Grouped bool
	GroupBy []*Expr
	// WindowCalls are the calls with OVER in Items and Qualify.
	WindowCalls []*Expr
	// GroupingSets has indexes of GroupBy. It is nil unless there are several sets.
	GroupingSets [][]int
	// Qualify and Order are nil if they are absent.
	Qualify *Expr
	Order   *Order
	// SortsRanked marks a SELECT * that the parser has put around a query with a rank or QUALIFY, to
	// hold the ORDER BY of that query.
	SortsRanked bool
}

// Hint is one entry of a comment that starts with a plus sign. An argument without = has only a Key.
type Hint struct {
	Name Name
	Args []Option
}

// Item is one entry of a SELECT list.
type Item struct {
	Expr  *Expr
	Alias Name
}

// From is the input of a query: Table, Query, Union, Join, Call or Unnest.
type From struct {
	Join *Join
	Call *TableCall
	// Unnest is the argument of UNNEST, or the call of a table function on the values of a row.
	// Ordinality is true for WITH ORDINALITY.
	Unnest     *Expr
	Ordinality bool
	// Recognize is the MATCH_RECOGNIZE after Table or Query, or nil. Alias then names its result.
	Recognize *Recognize
	// AsOf is the time of FOR SYSTEM_TIME AS OF, or nil.
	AsOf *Expr
	// Union has the branches of the set operation that SetOp names, such as UNION ALL or EXCEPT. A
	// set operation is parsed as the input of a SELECT *.
	Union []*Select
	SetOp string
	// Values has the rows of VALUES, which is also parsed as the input of a SELECT *.
	Values [][]*Expr
	// Window is nil unless Table or Query is the argument of a window function.
	Window  *Window
	Table   Name
	Query   *Select
	Alias   Name
	Columns []Name
}

// Window has the arguments of a window function after the table.
type Window struct {
	Pos Pos
	// Kind is TUMBLE, HOP, CUMULATE or SESSION.
	Kind string
	// Partition is the PARTITION BY of a SESSION, and Time is the time column. Intervals are the
	// remaining arguments, in the order of windowParameters.
	Partition []*Expr
	Time      *Expr
	Intervals []*Expr
	// Table is the name of the input. It is empty for a subquery, and in GROUP BY.
	Table string
}

// ExprKind tells which fields of an Expr are set.
type ExprKind uint8

// The kinds of expressions.
const (
	// Literal has Type and Text. The Text of an interval counts milliseconds or months.
	Literal ExprKind = iota
	// Column has Name, and may have Table.
	Column
	// Star may have Table, or in a SELECT list a ROW as its argument.
	Star
	// Call has Args, and in Text a function or an operator in upper case.
	Call
	// Cast has one argument and Type. Its Text is CAST, TRY_CAST or ::, or for a conversion that
	// SQL adds by itself, one of the names in package implied.
	Cast
	// Member is the field Name of its argument. But a.b is parsed as a Column with the Table a.
	Member
	// Subquery has Query, and in Text how its rows are used; see Scalar.
	Subquery
	// ArrayQuery is a Subquery whose FROM is only UNNEST of an array in the current row. Args has
	// that array, followed by the operands that are compared with the query's rows, as x is in x IN
	// (SELECT ...). It needs no join, so it counts as an ordinary expression.
	ArrayQuery
)

// Expr is an expression.
type Expr struct {
	Kind        ExprKind
	Pos         Pos
	Text        string
	Table, Name Name
	Type        types.Type
	Args        []*Expr
	// Function is set for the call of a function of the script. InFrom is true inside TABLE(...).
	Function *Function
	InFrom   bool
	// Site is set in a script for a call such as RAND(). It is a label that tells the call from other
	// calls of the same function; see callSites.
	Site string
	// Separate is true for a call of Function that shares its result with no other such call.
	Separate bool
	// NaNRule may be set for a comparison, also for one with a subquery. It is the rule of package
	// implied by which the comparison treats NaN.
	NaNRule string
	// Listing is set for LISTAGG and ARRAY_AGG.
	Listing *Listing
	Query   *Select
	// Distinct and Filter belong to the call of an aggregate.
	Distinct bool
	Filter   *Expr
	// Over is set for a ROW_NUMBER, RANK or DENSE_RANK that may be a top-N; see completeFrames.
	Over *Order
	// Frame is set for every call with OVER.
	Frame *Frame

	// height counts the levels of calls below the expression, so that parser.call can limit them.
	height int
}
