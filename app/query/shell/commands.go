package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

const help = `A statement ends with a semicolon, and may have several lines.
  SELECT ...; EXPLAIN SELECT ...;            run a query, or print its pipeline file
  CREATE TABLE ...; CREATE VIEW ...;         define a name for this session
  DROP TABLE name; DROP VIEW name;           remove a definition; the topic stays
  SHOW TABLES; SHOW VIEWS; DESCRIBE name;    list tables, topics and columns
  SHOW TOPICS; SHOW CREATE TABLE name;       list the topics, or write the table of one
  SHOW FUNCTIONS; SHOW USER FUNCTIONS;       list all functions, or your own
  SET 'execution.runtime-mode' = 'batch';    stop at the end; 'streaming' follows
  SET 'key' = 'value'; RESET 'key';          change another setting
Tab completes, Ctrl-R searches the history, Ctrl-C ends a query, and Ctrl-D ends the shell.
`

// command runs a statement that only the shell knows, such as SHOW, DESCRIBE or DROP. It returns
// errQuit for QUIT.
func (s *Shell) command(ctx context.Context, part query.Part, c *syntax.Command) error {
	switch c.Action {
	case syntax.ShowTables, syntax.ShowViews:
		return s.show(ctx, c.Action == syntax.ShowViews)
	case syntax.ShowTopics:
		return s.showTopics(ctx, part)
	case syntax.ShowCreateTable:
		return s.showCreate(ctx, part, c.Name)
	case syntax.ShowFunctions:
		return s.showFunctions(function.Callable())
	case syntax.ShowUserFunctions:
		return s.showFunctions(nil)
	case syntax.Describe:
		return s.describe(ctx, part, c.Name)
	case syntax.DropTable, syntax.DropView:
		return s.drop(ctx, part, c)
	case syntax.DropFunction:
		return s.dropFunction(ctx, part, c)
	case syntax.Reset:
		if c.Name.Text == "" || c.Name.Text == modeKey {
			s.options.Final = s.final
		}
		return s.redefine(ctx, s.without(syntax.Reset, c.Name.Text))
	case syntax.Help:
		_, err := io.WriteString(s.options.Out, help)
		return err
	}
	return errQuit
}

// The kinds of the names that SHOW TABLES lists. tableKind and viewKind are defined by CREATE in
// this session. jobKind is a view that the running job at --address serves.
const (
	topicKind = "topic"
	fileKind  = "file"
	tableKind = "table"
	viewKind  = "view"
	jobKind   = "view of the job"
)

// isRemote reports whether a name of this kind lives in Kafka or in the running job. Its columns
// are fetched only when a statement mentions the name.
func isRemote(kind string) bool { return kind == topicKind || kind == jobKind }

// declaredKinds maps DROP TABLE and DROP VIEW to the kind of name that each removes.
var declaredKinds = map[syntax.Action]string{syntax.DropTable: tableKind, syntax.DropView: viewKind}

// tables returns the kind of each name that a query can read. After an error it lacks the topics,
// or the views of the job.
func (s *Shell) tables(ctx context.Context) (map[string]string, error) {
	topics, err := s.options.Cluster.Topics(ctx)
	kinds := map[string]string{}
	for _, name := range topics {
		kinds[name] = topicKind
	}
	views, viewsErr := s.options.ViewNames(ctx)
	for _, name := range views {
		kinds[name] = jobKind
	}
	for name := range s.options.Files {
		kinds[name] = fileKind
	}
	for _, d := range s.definitions {
		if kind := declaredKinds[d.removedBy]; kind != "" {
			kinds[d.name] = kind
		}
	}
	return kinds, errors.Join(err, viewsErr)
}

// resolve returns the key of kinds that matches name exactly. An unquoted name also matches the
// only key that differs from it in case.
func resolve(name syntax.Name, kinds map[string]string) (string, *syntax.Error) {
	known := slices.Sorted(maps.Keys(kinds))
	alike := slices.DeleteFunc(slices.Clone(known), func(k string) bool { return !strings.EqualFold(k, name.Text) })
	switch {
	case kinds[name.Text] != "":
		return name.Text, nil
	case len(alike) == 1 && !name.Quoted:
		return alike[0], nil
	}
	hint := cmp.Or(nearest.Hint(name.Text, known), "; SHOW TABLES lists the tables")
	return "", syntax.Errorf(name.Pos, "unknown table %s%s", name.Text, hint)
}

// print prints rows of strings. An empty string is null.
func (s *Shell) print(columns []string, rows [][]string) error {
	p := display.NewPrinter(s.options.Out, columns, s.options.JSON)
	for _, values := range rows {
		var members []string
		for i, v := range values {
			text := []byte("null")
			if v != "" {
				text = lazyjson.AppendQuoted(nil, []byte(v))
			}
			members = append(members, fmt.Sprintf("%q:%s", columns[i], text))
		}
		p.Row("", []byte("{"+strings.Join(members, ",")+"}"))
	}
	return p.Close()
}

// show runs SHOW TABLES, or with onlyViews SHOW VIEWS, which includes the views of the job.
func (s *Shell) show(ctx context.Context, onlyViews bool) error {
	kinds, err := s.tables(ctx)
	if err != nil {
		return err
	}
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		if !onlyViews || kinds[name] == viewKind || kinds[name] == jobKind {
			rows = append(rows, []string{name, kinds[name]})
		}
	}
	return s.print([]string{"name", "kind"}, rows)
}

func (s *Shell) showTopics(ctx context.Context, part query.Part) error {
	if s.options.Cluster == nil {
		at := len(part.Text) - len(strings.TrimLeft(string(part.Text), " \n"))
		return mistake(part, syntax.Errorf(syntax.Pos(at), "SHOW TOPICS needs Kafka; start weir sql with --brokers"))
	}
	names, err := s.options.Cluster.Topics(ctx)
	if err != nil {
		return err
	}
	return s.print([]string{"name"}, slices.Collect(slices.Chunk(names, 1)))
}

// showFunctions lists the given built-in functions, and those of the session.
func (s *Shell) showFunctions(builtIn []string) error {
	var rows [][]string
	for _, name := range builtIn {
		f, kind := function.Find(name), "scalar"
		if f.Aggregate != "" {
			kind = "aggregate"
		}
		rows = append(rows, []string{name, kind})
	}
	for _, d := range s.definitions {
		if d.removedBy == syntax.DropFunction {
			rows = append(rows, []string{d.name, "user"})
		}
	}

	slices.SortFunc(rows, slices.Compare)
	return s.print([]string{"name", "kind"}, rows)
}

// columns returns the columns of all definitions and files, and of name if that is remote.
func (s *Shell) columns(ctx context.Context, name, kind string) (map[string][]check.DescribedColumn, error) {
	last := query.Part{Name: name}
	// A view that selects from the name makes Describe fetch its columns. A CREATE TABLE would do so
	// too, but would read a compacted topic as a stream, whereas a query reads it as a table.
	if isRemote(kind) {
		last.Text = syntax.Source(fmt.Sprintf("CREATE VIEW %s AS SELECT * FROM %[1]s", syntax.QuoteName(name)))
	}
	o := s.script(s.definitions, last)
	o.Warn = func(string) {}
	return query.Describe(ctx, o)
}

// describe runs DESCRIBE: it prints the columns of a table, a view, a file or a topic.
func (s *Shell) describe(ctx context.Context, part query.Part, given syntax.Name) error {
	kinds, err := s.tables(ctx)
	if err != nil {
		return err
	}
	name, unknown := resolve(given, kinds)
	if unknown != nil {
		return mistake(part, unknown)
	}
	columns, err := s.columns(ctx, name, kinds[name])
	if invalid, ok := errors.AsType[*config.InvalidError](err); ok {
		return mistake(part, &syntax.Error{Pos: given.Pos, Message: invalid.Faults[0].Message})
	} else if err != nil {
		return err
	}
	var rows [][]string
	for _, c := range columns[name] {
		role := ""
		if c.Key {
			role = "key"
		} else if c.Time {
			role = "event time"
		}
		rows = append(rows, []string{c.Name, c.Type.Declared(), role})
	}
	return s.print([]string{"name", "type", "role"}, rows)
}

// drop runs DROP TABLE or DROP VIEW. It refuses if the remaining definitions would become invalid,
// which means that a view reads the dropped name.
func (s *Shell) drop(ctx context.Context, part query.Part, c *syntax.Command) error {
	kinds, _ := s.tables(ctx) // DROP works without brokers; the topics only improve its error
	name, unknown := resolve(c.Name, kinds)
	switch kind := kinds[name]; {
	case kind == declaredKinds[c.Action]:
	case kind == tableKind, kind == viewKind:
		return mistake(part, syntax.Errorf(c.Name.Pos, "%s is a %s; write DROP %s", name, kind, strings.ToUpper(kind)))
	case c.IfExists:
		return nil
	case unknown != nil:
		return mistake(part, unknown)
	default:
		return mistake(part, syntax.Errorf(c.Name.Pos, "%s is a %s; DROP removes only what CREATE has defined", name, kind))
	}
	rest := s.without(c.Action, name)
	if s.redefine(ctx, rest) == nil {
		return nil
	}
	if s.redefine(ctx, s.definitions) == nil {
		return mistake(part, syntax.Errorf(c.Name.Pos, "a view reads %s; drop that view first", name))
	}
	if ctx.Err() == nil { // the definitions are invalid anyway, as after a topic was deleted
		s.definitions = rest
	}
	return ctx.Err()
}

func (s *Shell) dropFunction(ctx context.Context, part query.Part, c *syntax.Command) error {
	rest := s.without(syntax.DropFunction, strings.ToUpper(c.Name.Text))
	if len(rest) == len(s.definitions) && !c.IfExists {
		return mistake(part, syntax.Errorf(c.Name.Pos, "unknown function %s", c.Name.Text))
	}
	return s.redefine(ctx, rest)
}
