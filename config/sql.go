package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
	"github.com/weirstream/weir/topology"
)

// A job can be a SQL script, or a pipeline file that includes one under the key sql. The script is
// lowered, that is, translated to the same YAML tree that a pipeline file has, and merged with the
// file's own keys. Validation then runs on that tree, and this file moves its errors back to the
// lines of the script.

// sqlKey names or holds a script.
const sqlKey = "sql"

const sqlDoc = "Path of a SQL script, relative to the pipeline file, or its text as a literal block. " +
	"It stands in place of sources, operators and sinks, or beside them."

// script is the SQL from which some or all keys of a document come.
type script struct {
	name     string
	text     syntax.Source
	pipeline *lower.Pipeline
	warnings []Fault
	// advice repeats the warnings that only describe a default or an option without effect; see
	// Config.IsAdvice.
	advice []Fault
	// linesBefore and indent are added to a line and a column of the script to get those of the
	// pipeline file. Both are 0 unless the script is a literal block in that file.
	linesBefore, indent int
}

// fault converts an error of the SQL compiler to a Fault with its position in the file.
func (s *script) fault(e syntax.Error) Fault {
	line, column := s.text.Position(e.Pos)
	line, column = s.linesBefore+line, s.indent+column
	return Fault{Place: s.name, Line: line, Column: column, Message: e.Message, Excerpt: s.text.Excerpt(e.Pos)}
}

// places returns where the script defines each source, operator and sink, by name. s may be nil.
func (s *script) places() map[string]string {
	if s == nil {
		return nil
	}
	places := map[string]string{}
	for name, line := range s.pipeline.Lines {
		places[name] = fmt.Sprintf("%s:%d", s.name, s.linesBefore+line)
	}
	return places
}

// upserts returns the names of the sinks whose tables have a PRIMARY KEY in the script. s may be
// nil.
func (s *script) upserts() []string {
	if s == nil {
		return nil
	}
	return s.pipeline.Upserts
}

// nullFilters returns the names of the filters with which the script enforces NOT NULL. s may be
// nil.
func (s *script) nullFilters() []string {
	if s == nil {
		return nil
	}
	return s.pipeline.NullFilters
}

// keyOrder returns what the script declares about the order of its records. s may be nil.
func (s *script) keyOrder() (keyColumns map[string][]string, acceptsArrival bool) {
	if s == nil {
		return nil, false
	}
	return s.pipeline.KeyColumns(), s.pipeline.AcceptsArrival()
}

// lateness returns the names of the sources for which the script chooses no policy for late records,
// and of the sources and windows whose time stands for PROCTIME(). s may be nil.
func (s *script) lateness() (byDefault, procTime []string) {
	if s == nil {
		return nil, nil
	}
	return s.pipeline.DefaultLate, s.pipeline.ProcTime
}

// ScriptTable returns the SQL table that a source reads, or nil without a script.
func (c *Config) ScriptTable(source string) *tabledef.Table {
	if c.doc == nil || c.doc.script == nil {
		return nil
	}

	for _, s := range c.doc.script.pipeline.Sources {
		if s.Name == source {
			return s.Table
		}
	}
	return nil
}

// ScriptUpserts returns the names of the sinks whose SQL tables have a PRIMARY KEY.
func (c *Config) ScriptUpserts() []string {
	return slices.Clone(c.Spec.Upserts)
}

// ScriptBound returns where the job's input ends, in the syntax of weir run --until, or "" if the
// pipeline sets no end. A source is finite if it reads a file, or has the key fill, with which the
// job itself writes fixed rows to the topic. If every source is finite, the job ends with that
// input. Otherwise the result is what 'scan.bounded.mode' says in a script.
func (c *Config) ScriptBound() string {
	isEndless := func(s topology.SourceNode) bool { return c.Graph.Fills()[s.Topic] == nil && s.File == nil }
	if c.Graph != nil && !slices.ContainsFunc(c.Graph.Sources, isEndless) {
		return connector.UntilEnd
	}
	if c.doc == nil || c.doc.script == nil {
		return ""
	}
	return c.doc.script.pipeline.Until
}

// lowerScript returns the top-level mapping for a script, or nil after an error. file is the
// mapping that names the script, or nil.
func (d *document) lowerScript(s *script, file *yaml.Node) *yaml.Node {
	var report syntax.Report
	known := &catalog.Catalog{Columns: scriptSchemas{d.name, file, s.text}.columns, Observed: d.observedView}
	s.pipeline = lower.Job(s.text, known, &report)
	for _, e := range report.Errors {
		d.faults = append(d.faults, s.fault(e))
	}
	for _, w := range report.Warnings {
		s.warnings = append(s.warnings, s.fault(w))
		if w.IsAdvice {
			s.advice = append(s.advice, s.fault(w))
		}
	}
	if s.pipeline == nil {
		return nil
	}
	d.script = s
	return s.pipeline.Root
}

// nameTrial names the job "trial" if a script has no job name. A deployed script can get its name
// from --job, but a trial run reads no flags.
func (d *document) nameTrial() {
	if d.script != nil && keyIndex(d.root, "job") < 0 {
		d.root.Content = append(d.root.Content,
			&yaml.Node{Kind: yaml.ScalarNode, Value: "job"}, &yaml.Node{Kind: yaml.ScalarNode, Value: "trial"})
	}
}

// keyIndex returns the index of a key in the content of a mapping, or -1.
func keyIndex(mapping *yaml.Node, name string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return i
		}
	}
	return -1
}

// includeScript replaces the key sql by the keys of its script. It returns root, or nil after an error.
func (d *document) includeScript(root *yaml.Node) *yaml.Node {
	if root == nil || keyIndex(root, sqlKey) < 0 {
		return root
	}
	i := keyIndex(root, sqlKey)
	value := root.Content[i+1]
	root.Content = slices.Delete(root.Content, i, i+2)
	if again := keyIndex(root, sqlKey); again >= 0 {
		d.fault(root.Content[again], sqlKey, "appears twice, expected once")
	}

	s := d.readScript(value)
	if len(d.faults) > 0 {
		return nil
	}
	lowered := d.lowerScript(s, root)
	if lowered == nil {
		return nil
	}
	d.mergeScript(root, lowered, "")
	if len(d.faults) > 0 {
		return nil
	}
	return root
}

// readScript returns the script that the value of the key sql holds or names. After an error, which
// it adds to d.faults, the result must not be used.
func (d *document) readScript(value *yaml.Node) *script {
	if value.Style&yaml.LiteralStyle != 0 && strings.Contains(value.Value, "\n") {
		return &script{name: d.name, text: syntax.Source(value.Value), linesBefore: value.Line, indent: d.indentOf(value)}
	}

	name, ok := d.text(value, sqlKey)
	if !ok {
		return nil
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(d.name), name)
	}

	text, err := syntax.ReadFile(name)
	switch {
	case err == nil:
	case strings.ContainsAny(value.Value, ";'\n"): // the error would quote a script, which may have secrets
		d.fault(value, sqlKey, "names no readable file; "+
			"for the text of a script, write sql: | and indent it on the next lines")
	default:
		d.fault(value, sqlKey, "%v", err)
	}
	return &script{name: name, text: text}
}

// indentOf returns the number of spaces that YAML has removed from each line of a literal block.
func (d *document) indentOf(block *yaml.Node) int {
	for i, line := range strings.Split(block.Value, "\n") {
		if line != "" && block.Line+i < len(d.raw) {
			return max(len(d.raw[block.Line+i])-len(line), 0)
		}
	}
	return 0
}

// mergeScript adds the keys of the mapping lowered, from the script, to the mapping file. path
// leads to both. Sections are merged key by key. If both set a value, that of the file wins, with a
// warning if they differ. The entries of two lists are not compared. A source, an operator or a
// sink with the same name in both is an error.
func (d *document) mergeScript(file, lowered *yaml.Node, path string) {
	// pair[0] is a key of the script, and pair[1] its value.
	for pair := range slices.Chunk(lowered.Content, 2) {
		at, i := join(path, pair[0].Value), keyIndex(file, pair[0].Value)
		switch {
		case i < 0:
			file.Content = append(file.Content, pair...)
		case lower.IsPipeline(path): // inside sources, operators or sinks
			d.lines[at] = file.Content[i].Line
			d.fault(file.Content[i], at, "the script has that name too, at %s; rename one of them, "+
				"or connect them through a table with 'connector' = 'pipeline'", d.script.places()[pair[0].Value])
		case file.Content[i+1].Tag == "!!null":
			file.Content[i+1] = pair[1]
		case file.Content[i+1].Kind == yaml.MappingNode && pair[1].Kind == yaml.MappingNode:
			d.mergeScript(file.Content[i+1], pair[1], at)
		case file.Content[i+1].Value != pair[1].Value:
			pos, _ := d.script.pipeline.Locate(at)
			overridden := syntax.Errorf(pos, "%s in %s overrides this option", at, d.name)
			d.script.warnings = append(d.script.warnings, d.script.fault(*overridden))
		}
	}
}

// inScript moves f to the place in the script that its key comes from, and returns any other fault
// at its own position. Only keys that are written in the pipeline file have a line in d.lines. For
// some keys it also rewords the message in terms of SQL.
func (d *document) inScript(f Fault) Fault {
	if d.script == nil || d.lines[f.Key] > 0 {
		return f
	}
	parts := strings.Split(f.Key, ".")
	if lower.IsPipeline(f.Key) && len(parts) > 2 && d.lines[join(parts[0], parts[1])] > 0 {
		return f // a source, an operator or a sink of the file lacks the key
	}

	at, found := d.script.pipeline.Locate(f.Key)
	// The script does not have the key either. Say how a script sets it, for keys that are often
	// missing.
	if !found {
		if f.Key == "job" {
			f.Message += "; give --job, or SET 'pipeline.name' = 'NAME' in the script"
		} else if d.name == d.script.name && strings.HasPrefix(f.Key, "kafka.sasl.") && d.nodes[f.Key] == nil {
			f.Message += "; a script sets it with SET 'weir." + f.Key + "' = '...'"
		}
		return f
	}
	option := parts[len(parts)-1]
	// The source has the policy dead_letter, but the option with its topic is missing.
	if parts[0] == "sources" && (option == "dead_letter" || option == "late_topic") && d.nodes[f.Key] == nil {
		return d.script.fault(*syntax.Errorf(at, "the policy 'dead_letter' needs a topic; add 'weir.%s' = 'TOPIC'", option))
	}
	// The path of an operator is made up by the SQL compiler and would mean nothing to the user, so
	// it is left out. The retention of a sink is named by its SQL option.
	moved := d.script.fault(syntax.Error{Pos: at, Message: f.Message})
	if parts[0] == "sinks" && strings.HasSuffix(f.Key, "."+connector.RetentionKey) {
		moved.Message = "'" + connector.RetentionOption + "' " + f.Message
	} else if !strings.HasPrefix(f.Key, "operators.") { // the other keys are options that the author wrote
		moved.Key = f.Key
	}
	return moved
}

func (d *document) scriptWarnings() []Fault {
	if d.script == nil {
		return nil
	}
	return slices.Clone(d.script.warnings)
}

// refuseDatagen reports each source with the connector datagen, which makes up its rows and works
// only in a trial run. The error counts as unresolved, so that LoadLocal turns it into a warning.
func (d *document) refuseDatagen() {
	for _, s := range d.script.pipeline.Sources {
		if d.local || s.Table == nil || s.Table.Generator == nil {
			continue
		}

		f := d.script.fault(*syntax.Errorf(s.Table.Pos,
			"datagen runs in weir sql, weir dev and weir playground; for a job, read a topic"))
		d.faults = append(d.faults, f)
		d.unresolved = append(d.unresolved, f)
	}
}
