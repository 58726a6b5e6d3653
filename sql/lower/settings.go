package lower

import (
	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Settings returns the top-level mapping of a pipeline file with only the job-wide settings that
// the SET statements and the table options of a script give. It needs no columns, so a caller can
// use it to find the schema registry from which the columns are then fetched. It ignores errors,
// because the function Job reports them when the whole script is lowered.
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
