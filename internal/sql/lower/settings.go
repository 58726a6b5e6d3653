package lower

import (
	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Settings returns the top-level mapping with only the settings of a script, which do not depend on
// any columns. It leaves the errors to Job.
func Settings(text syntax.Source) *yaml.Node {
	d := newDocument(new(syntax.Report))
	root := section{doc: &d, value: d.Root}
	statements, _ := syntax.Parse(text)
	root.apply(connector.ParseSession(connector.Settings(statements, d.report), d.report).Job)
	for _, statement := range statements {
		if table, ok := statement.(*syntax.CreateTable); ok {
			root.apply(connector.Parse(table, d.report).Job)
		}
	}
	return d.Root
}

func newDocument(report *syntax.Report) Document {
	return Document{
		Root: &yaml.Node{Kind: yaml.MappingNode}, Given: map[string]*yaml.Node{}, positions: map[string]syntax.Pos{},
		report: report, expressions: map[string]*expr.Expr{},
	}
}
