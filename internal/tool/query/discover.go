package query

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// discover reads the topics that the script names without declaring them. It returns their columns,
// and those of the files.
func (s *session) discover() (check.Files, error) {
	s.inputs = map[string]*Input{}
	maps.Copy(s.inputs, s.Files)
	names := tableNames{declared: slices.Collect(maps.Keys(s.Files))}
	statements, _ := syntax.Parse(s.text) // the check reports an error
	names.collect(statements...)
	for _, name := range names.read {
		isDeclared := slices.ContainsFunc(names.declared, func(d string) bool { return strings.EqualFold(d, name.Text) })
		if s.Topic == nil || isDeclared || s.inputs[name.Text] != nil {
			continue
		}
		in, err := s.topic(name.Pos, name.Text)
		if err != nil {
			return nil, err
		}
		for p := range in.partitions {
			in.partitions[p] = slices.DeleteFunc(in.partitions[p], func(r record.Record) bool { return r.Value == nil })
		}
		s.inputs[name.Text] = in
	}
	files := check.Files{}
	for name, in := range s.inputs {
		files[name] = in.columns()
	}
	return files, nil
}

// topic reads a topic. One that does not exist is a mistake in the script.
func (s *session) topic(at syntax.Pos, name string) (*Input, error) {
	in, err := s.Topic(name)
	if errors.Is(err, scan.ErrNoTopic) {
		s.report.Errorf(at, "%v", err)
		return nil, s.flush()
	}
	return in, err
}

// tableNames has the tables and views that a script declares, and those that it reads.
type tableNames struct {
	declared []string
	read     []syntax.Name
}

func (n *tableNames) collect(statements ...syntax.Statement) {
	for _, statement := range statements {
		switch s := statement.(type) {
		case *syntax.CreateTable:
			n.declared = append(n.declared, s.Name.Text)
		case *syntax.View:
			n.declared = append(n.declared, s.Name.Text)
			n.collect(s.Query)
		case *syntax.Explain:
			n.collect(s.Statements...)
		case *syntax.Select:
			for _, v := range s.With {
				n.collect(v)
			}
			n.from(s.From)
		}
	}
}

func (n *tableNames) from(f *syntax.From) {
	switch {
	case f == nil, f.Unnest != nil:
	case f.Join != nil:
		n.from(f.Join.Left)
		n.from(f.Join.Right)
	case f.Query != nil:
		n.collect(f.Query)
	case f.Union == nil:
		n.read = append(n.read, f.Table)
	default:
		for _, branch := range f.Union {
			n.collect(branch)
		}
	}
}

// maxFound is above the limit for the columns of a table, so that the check reports the excess.
const maxFound = 2000

// columnName matches the names of the members that become columns.
var columnName = regexp.MustCompile(`^[^\pC\pZ]+( +[^\pC\pZ]+)*$`)

// columns returns the members of all JSON objects, in the order in which they first occur.
func (in *Input) columns() (columns []syntax.ColumnDef) {
	index, numbers := map[string]int{}, make([]digits, maxFound)
	note := func(name, value []byte) error {
		i, known := index[string(name)]
		switch {
		case known:
			common, ok := types.Common(columns[i].Type, typeOf(value))
			if columns[i].Type = common; !ok {
				columns[i].Type = types.Of(types.String)
			}
		case len(columns) < maxFound && columnName.Match(name):
			i, index[string(name)] = len(columns), len(columns)
			columns = append(columns, syntax.ColumnDef{Name: syntax.Name{Text: string(name)}, Type: typeOf(value)})
		default:
			return nil
		}
		numbers[i].note(value)
		return nil
	}
	for _, records := range in.partitions {
		for _, r := range records {
			if value, err := lazyjson.Value(r.Value); err == nil && value[0] == '{' {
				_ = lazyjson.Members(value, note) // the value is a valid object
			}
		}
	}
	for i, c := range columns {
		switch c.Type.Kind {
		case types.Null:
			columns[i].Type = types.Of(types.String)
		case types.Double:
			columns[i].Type = numbers[i].mixedType()
		}
	}
	return columns
}

func typeOf(value []byte) types.Type {
	switch v, _ := row.FromJSON(value); v.Kind() { // an error shows when the query reads the value
	case row.Null:
		return types.Of(types.Null)
	case row.IsBool:
		return types.Of(types.Boolean)
	case row.IsInt:
		return types.Of(types.BigInt)
	case row.IsFloat:
		return types.Of(types.Double)
	}
	return types.Of(types.String)
}
