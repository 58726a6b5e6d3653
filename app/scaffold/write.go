package scaffold

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/expression"
)

// This file writes the pipeline file for a Source. name, text, list, read and section are the
// functions of its template.

//go:embed pipeline.yaml.tmpl
var pipelineText string

var pipeline = template.Must(template.New("").Funcs(template.FuncMap{
	"name": name, "text": text, "list": list, "read": read, "section": section,
}).Parse(pipelineText))

// Connection is the part of the settings that a pipeline file gets.
type Connection struct {
	Brokers, Registry []string
	// Secured is true if TLS settings or credentials came from the environment. The file does not
	// get them, only a reminder to set them for the job.
	Secured bool
}

// Warning is a way in which the pipeline loses or fails on data of the sample.
type Warning struct{ Problem, Fix string }

// String returns the problem and its fix.
func (w Warning) String() string { return w.Problem + "; " + w.Fix }

// OmittedWarning returns the warning about the fields that the pipeline's map drops, or nil.
func (s *Source) OmittedWarning() *Warning {
	if s.Omitted == 0 || len(s.Fields) == 0 {
		return nil
	}
	return &Warning{
		fmt.Sprintf("the map drops %d of %d fields, because their names are rare, unusable or may be data",
			s.Omitted, s.Omitted+len(s.Fields)),
		"add them to the pipeline, or copy whole records: remove operators, and give the sink from: input",
	}
}

// UnfitWarning returns the warning about the values that the pipeline cannot read, or nil.
func (s *Source) UnfitWarning() *Warning {
	if s.Unfit == 0 {
		return nil
	}
	return &Warning{
		fmt.Sprintf("expected %s, but found something else in %d of %d sampled records, so the job can fail",
			s.expected, s.Unfit, s.Sampled),
		"set the source's on_error to drop, or to dead_letter with a topic in dead_letter",
	}
}

// Pipeline returns a pipeline file that copies the fields of s to another topic.
func (s *Source) Pipeline(c Connection) []byte { return s.pipeline(c, "", false) }

// pipeline returns the pipeline file. With a scriptFile, it has only the source, and names that
// script in place of operators and sinks. isTable makes the source a table.
func (s *Source) pipeline(c Connection, scriptFile string, isTable bool) []byte {
	var b bytes.Buffer
	// The data has every name that the template uses, and a buffer takes every write.
	_ = pipeline.Execute(&b, map[string]any{
		"Source": s, "Connection": c, "Values": s.values, "Keys": s.keys, "Script": scriptFile, "Table": isTable,
	})
	return b.Bytes()
}

var (
	identifier = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// yamlWords are not strings in YAML 1.1 or 1.2.
	yamlWords = []string{"null", "true", "false", "yes", "no", "on", "off", "y", "n"}
	// keywords are not names in an expression.
	keywords = []string{
		"true", "false", "nil", "and", "or", "not", "in", "matches", "contains", "startsWith", "endsWith",
		"let", "if", "else",
	}
)

// name returns s as a key in YAML. Go's escapes are a subset of YAML's.
func name(s string) string {
	if identifier.MatchString(s) && !slices.Contains(yamlWords, strings.ToLower(s)) {
		return s
	}
	return strconv.Quote(s)
}

// text returns s as a value in a pipeline file, where ${ would begin a variable.
func text(s string) string { return name(strings.ReplaceAll(s, "${", "$${")) }

func list(items []string) string {
	texts := make([]string, len(items))
	for i, s := range items {
		texts[i] = text(s)
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// read returns the expression that reads a field, as a value in a pipeline file. That is the bare
// name if it is an identifier, and neither a keyword nor a record attribute such as key or offset.
// Otherwise it is value["name"], with each $ escaped so that ${ begins no variable.
func read(field string) string {
	if identifier.MatchString(field) && !expression.Attribute(field) && !slices.Contains(keywords, field) {
		return name(field)
	}
	quoted := strings.ReplaceAll(strconv.Quote(field), "$", `\u0024`)
	return "'value[" + strings.ReplaceAll(quoted, "'", "''") + "]'"
}

// section returns the YAML value of the source's setting "schema" or "key_schema", or "" if the
// defaults are right.
func section(o serde.Options) string {
	switch {
	case o.Strategy != "":
		return "{strategy: " + o.Strategy + ", record: " + list(o.Records) + "}"
	case o.Format == serde.Protobuf && len(o.Records) > 0:
		return "{record: " + list(o.Records) + "}"
	}
	return ""
}

// dropUnusable removes the fields that a pipeline file cannot name, and those beyond maxFields.
func (s *Source) dropUnusable() {
	all := len(s.Fields)
	s.Fields = slices.DeleteFunc(s.Fields[:min(all, maxFields)], func(f Field) bool { return !usable(f.Name) })
	s.Omitted += all - len(s.Fields)
}

// usable reports whether a pipeline file can name a field. A name that needs no quoting always
// works. Any other is tested by parsing a small pipeline that has it.
func usable(field string) bool {
	if len(field) > maxNameBytes {
		return false
	} else if read(field) == field {
		return true
	}
	trial := Source{Topic: "t", Format: "json", Fields: []Field{{field, "any"}}}
	_, err := config.Parse("", trial.Pipeline(Connection{Brokers: []string{"b:1"}}), nil)
	invalid, ok := errors.AsType[*config.InvalidError](err)
	// Environment variables can override settings and so make the trial invalid for unrelated
	// reasons. Only errors without a key, or in sources or operators, count against the field.
	return !ok || !slices.ContainsFunc(invalid.Faults, func(f config.Fault) bool {
		return f.Key == "" || strings.HasPrefix(f.Key, "sources") || strings.HasPrefix(f.Key, "operators")
	})
}
