package bind

import (
	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Fields returns the type of a field of the record. The kind is types.Invalid if the expression must
// state the type. An error means that there is no such field.
type Fields func(name string) (types.Type, error)

// Standalone checks the text of sql("...") in a pipeline file. There, name::TYPE states the type of a
// field, and KEY(), VALUE() and METADATA() read the other parts of the record.
func Standalone(text syntax.Source, fields Fields) (*expr.Expr, *syntax.Error) {
	return standalone(text, fields)
}

// standalone parses and checks one expression outside a query, and returns its first error. The
// expression is computed for each record, so it cannot have an aggregate.
func standalone(text syntax.Source, fields Resolver) (*expr.Expr, *syntax.Error) {
	parsed, err := syntax.ParseExpr(text)
	if err != nil {
		return nil, err
	}
	b := Binder{Report: &syntax.Report{}}
	e := b.Bind(fields, parsed)
	if e.Has(expr.HasAggregate) {
		b.Errorf(e.Pos, `an aggregate goes around the expression, as in sum(sql("..."))`)
	}
	if len(b.Errors) > 0 {
		return nil, &b.Errors[0]
	}
	return e, nil
}

// Resolve implements Resolver. It handles the reads of a field and of the other parts of a record,
// each with an optional ::TYPE. Here ::TYPE is not a cast: the field is read directly as that type,
// in place of its declared one.
func (fields Fields) Resolve(b *Binder, e *syntax.Expr) *expr.Expr {
	var stated types.Type
	if e.Kind == syntax.Cast && e.Text == "::" {
		stated, e = e.Type, e.Args[0]
	}
	if e.Kind == syntax.Call && (e.Text == "KEY" || e.Text == "VALUE" || e.Text == "METADATA") {
		return b.part(e, stated)
	}
	// KAFKA_METADATA reads the Kafka timestamp even if the event time has replaced it. It takes no
	// other argument than 'timestamp', and needs a stated type.
	if syntax.IsCallOf(e, implied.KafkaMetadata) {
		if stated.Kind == types.Invalid || len(e.Args) != 1 || e.Args[0].Text != "timestamp" {
			return b.Fail(e.Pos, "expected %s('timestamp')::TIMESTAMP_LTZ(3)", e.Text)
		}
		return expr.KafkaTimestamp(stated)
	}
	if e.Kind != syntax.Column {
		return nil
	}
	declared, err := fields(e.Name.Text)
	switch {
	case e.Table.Text != "":
		return b.Refuse(e.Pos, "a nested field", "use JSON_VALUE")
	case err != nil:
		return b.Fail(e.Pos, "%v", err)
	case stated.Kind != types.Invalid:
		declared = stated
	case declared.Kind == types.Invalid:
		return b.Fail(e.Pos, "the SQL type of %s is not known; state it, as in %[1]s::DECIMAL(10,2)",
			syntax.QuoteName(e.Name.Text))
	}
	return expr.New(expr.Field, e.Name.Text, declared)
}

// part checks a call of KEY, VALUE or METADATA, which reads a part of the Kafka record. stated is
// the type after the call, as in KEY()::STRING.
func (b *Binder) part(e *syntax.Expr, stated types.Type) *expr.Expr {
	if stated.Kind == types.Invalid {
		return b.Fail(e.Pos, "%s(...) needs a type after it, such as ::STRING", e.Text)
	}
	if len(e.Args) == 0 && e.Text != "METADATA" {
		return expr.New(expr.Part, e.Text, stated)
	}
	if e.Text == "KEY" && len(e.Args) > 1 {
		return keyPath(b, e, stated)
	}
	if len(e.Args) == 1 && e.Args[0].Kind == syntax.Literal {
		arg := expr.New(expr.Literal, e.Args[0].Text, e.Args[0].Type)
		_, isMetadata := expr.MetadataKinds[arg.Name]
		selects := arg.Type.Kind == types.Int || arg.Type.Kind == types.String
		// KEY takes the position or the name of a part of the key. METADATA takes a known name.
		if e.Text == "KEY" && selects || e.Text == "METADATA" && (isMetadata || arg.Name == expr.Tombstone) {
			return expr.New(expr.Part, e.Text, stated, arg)
		}
	}
	return b.Fail(e.Pos, "expected KEY(), KEY(1), KEY('name'), VALUE() or METADATA('name') with %s", expr.MetadataNames)
}

// keyPath checks a call such as KEY(1, 'id'), which reads a part of a part of the key.
func keyPath(b *Binder, e *syntax.Expr, t types.Type) *expr.Expr {
	var path []*expr.Expr
	for i := range e.Args {
		single := *e
		single.Args = e.Args[i : i+1]
		part := b.part(&single, t)
		if part.Has(expr.HasError) {
			return part
		}
		path = append(path, part.Args...)
	}
	return expr.New(expr.Part, "KEY", t, path...)
}

// Canonical builds an expression again from its canonical text, as Expr.FullText returns it.
func Canonical(text string) (*expr.Expr, *syntax.Error) {
	return standalone(syntax.Source(text), canonicalNames{})
}

// canonicalNames resolves a canonical text, which states the type of each field and of each expr.UserCall.
type canonicalNames struct{}

func (names canonicalNames) Resolve(b *Binder, e *syntax.Expr) *expr.Expr {
	// The script's declaration of the function is not available here, so the type after :: is taken
	// as the type of its result.
	if e.Kind == syntax.Cast && e.Text == "::" && syntax.IsCallOf(e.Args[0], expr.UserCall) {
		var args []*expr.Expr
		for _, arg := range e.Args[0].Args {
			args = append(args, b.Bind(names, arg))
		}
		return expr.New(expr.Call, expr.UserCall, e.Type, args...)
	}
	return Fields(func(string) (types.Type, error) { return types.Type{}, nil }).Resolve(b, e)
}
