package lower

import (
	"bytes"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Document is a pipeline file that knows from which place in a script each key comes.
type Document struct {
	// Root is the top-level mapping.
	Root *yaml.Node
	// Given has, by path, the values that the script's options give. They may be secrets.
	Given map[string]*yaml.Node
	// Until is the bound of the job, as weir run --until takes it, or empty. The file has no key for it.
	Until string

	// positions has the place in the script of each key, by path.
	positions map[string]syntax.Pos
	report    *syntax.Report
	// expressions has the values that setExpr has written, by path.
	expressions map[string]*expr.Expr
	// unnamed has the default topic names that still lack the job's name, because the script does
	// not give it. NameTopics completes them.
	unnamed []*yaml.Node
}

// Locate returns the place in the script of a key such as operators.totals-group.key, and reports
// whether it has found one. If a key within a source, an operator or a sink has no place, that of
// its nearest parent is returned. A setting elsewhere in the file needs an exact match.
func (d *Document) Locate(path string) (syntax.Pos, bool) {
	top, _, _ := strings.Cut(path, ".")
	for {
		at, found := d.positions[path]
		cut := strings.LastIndexAny(path, ".[")
		if found || cut < 0 || !IsPipeline(top) {
			return at, found
		}
		path = path[:cut]
	}
}

// IsPipeline reports whether the key at path belongs to the sources, operators or sinks.
func IsPipeline(path string) bool {
	top, _, _ := strings.Cut(path, ".")
	return top == "sources" || top == "operators" || top == "sinks"
}

// YAML returns the text of the file.
func (d *Document) YAML() ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(d.Root); err != nil {
		return nil, err
	}
	err := e.Close()
	return b.Bytes(), err
}

// section is a key of a Document with its value.
type section struct {
	doc *Document
	// path is empty for the root.
	path       string
	pos        syntax.Pos
	key, value *yaml.Node
}

// scalar returns a YAML node for text. It quotes a text that YAML would read as null or as the
// merge key.
func scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if n.ShortTag() == "!!null" || text == "<<" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// index returns the position of a key in s.value.Content, where keys and values alternate, or -1.
func (s section) index(name string) int {
	for i := 0; i < len(s.value.Content); i += 2 {
		if s.value.Content[i].Value == name {
			return i
		}
	}
	return -1
}

// at returns s with the position for the keys that are added through the result.
func (s section) at(pos syntax.Pos) section {
	s.pos = pos
	return s
}

// put adds a key unless s has it already, and returns the key. Another value for it is an error.
func (s section) put(name string, value *yaml.Node) section {
	below := section{s.doc, strings.TrimPrefix(s.path+"."+name, "."), s.pos, scalar(name), value}
	switch i := s.index(name); {
	case i < 0:
		s.value.Content = append(s.value.Content, below.key, value)
		s.doc.positions[below.path] = s.pos
	// The key has this value already. Two mappings always count as equal, so sub returns the
	// existing one.
	case s.value.Content[i+1].Kind == value.Kind && s.value.Content[i+1].Value == value.Value:
		below.key, below.value = s.value.Content[i], s.value.Content[i+1]
	default:
		s.doc.report.Errorf(s.pos, "the script gives %s two different values; all tables and SET must agree", below.path)
	}
	return below
}

func (s section) sub(name string) section { return s.put(name, &yaml.Node{Kind: yaml.MappingNode}) }

// set sets a key to exactly the given text, by escaping anything in it that looks like an
// environment variable, such as ${HOME}.
func (s section) set(name, value string) { s.setOption(name, envref.Escape(value)) }

// setOption sets a key to a text that comes from an option, and so may refer to environment
// variables.
func (s section) setOption(name, value string) { s.put(name, scalar(value)) }

// setDefault sets a key that no option has set, and reports whether it did.
func (s section) setDefault(name, value string) bool {
	absent := s.index(name) < 0
	if absent {
		s.set(name, value)
	}
	return absent
}

// setExpr sets a key to an SQL expression. An error of e is ignored in a row that one of the guards
// excludes.
func (s section) setExpr(name string, e *expr.Expr, guards ...*expr.Expr) {
	written := s.at(e.Pos).put(name, scalar(expression(e.FullText(), guards...)))
	s.doc.expressions[written.path] = e
}

func (s section) setFrom(streams []string) {
	if len(streams) == 1 {
		s.set("from", streams[0])
		return
	}
	s.setList("from", streams...)
}

func (s section) setList(name string, values ...string) {
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, value := range values {
		list.Content = append(list.Content, scalar(envref.Escape(value)))
	}
	s.put(name, list)
}

// setNames sets a key to a list of columns, unless there are none.
func (s section) setNames(key string, columns []syntax.Name) {
	var names []string
	for _, name := range columns {
		names = append(names, name.Text)
	}
	if names != nil {
		s.setList(key, names...)
	}
}

// setMap sets the verb map.
func (s section) setMap(columns []relation.Column) {
	fields := s.sub("map")
	for _, c := range columns {
		fields.setExpr(c.Field, c.Value)
	}
}

// apply writes the values of the script's options at their paths below s, and records them in
// Document.Given.
func (s section) apply(settings []connector.Setting) {
	for _, setting := range settings {
		parent, last := s.at(setting.Pos), len(setting.Path)-1
		for _, name := range setting.Path[:last] {
			parent = parent.sub(name)
		}
		given := parent.put(setting.Path[last], scalar(setting.Value))
		s.doc.Given[given.path] = given.value
	}
}

// expression returns the form sql("..."). It escapes ${, which would refer to the environment.
func expression(text string, guards ...*expr.Expr) string {
	arguments := strconv.Quote(text)
	for _, guard := range guards {
		arguments += ", " + strconv.Quote(guard.FullText())
	}
	return "sql(" + strings.ReplaceAll(arguments, "${", `\x24{`) + ")"
}
