// Package outline prepares a SQL script for display on the job's web page. It hides whatever may be
// a secret, and tells which nodes of the job's graph, such as sources, operators and sinks, each
// statement defines.
package outline

import (
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sql/syntax"
)

// Of returns the outline of a script that starts at firstLine of its file, or nil if the script has
// a syntax error. nodes has the place of each node in the script, by the node's ID.
func Of(file string, firstLine int, text syntax.Source, nodes map[string]syntax.Pos) *jobstatus.Script {
	parsed, err := syntax.Parse(text)
	if err != nil {
		return nil
	}

	masked := syntax.Mask(text, parsed, isPlain)
	script := assemble(file, firstLine, masked)
	statementAt := func(at syntax.Pos) *jobstatus.Statement {
		next := sort.Search(len(masked), func(i int) bool { return masked[i].From > at })
		return &script.Statements[max(next-1, 0)]
	}

	for _, s := range parsed {
		if kind, name := syntax.Subject(s); kind != "" {
			statement := statementAt(name.Pos)
			statement.Kind = kind
			statement.Name = name.Text
		}
	}

	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		statement := statementAt(nodes[id])
		statement.Nodes = append(statement.Nodes, id)
	}
	return script
}

// assemble joins the masked statements, whose secrets are hidden, into one script, and notes the
// line of the file on which each statement starts.
func assemble(file string, firstLine int, masked []syntax.Masked) *jobstatus.Script {
	var statements []jobstatus.Statement
	var whole strings.Builder
	line := firstLine
	for _, m := range masked {
		line += strings.Count(m.Before, "\n")
		statements = append(statements, jobstatus.Statement{Line: line, SQL: m.Text})

		line += strings.Count(m.Text, "\n")
		whole.WriteString(m.Before + m.Text)
	}
	return &jobstatus.Script{File: file, Line: firstLine, SQL: whole.String(), Statements: statements}
}

// plainOptions are known to hold no secret. The value of any other option is hidden.
var plainOptions = strings.Fields(`
	connector topic table-name stream format key.format value.format key.fields value.fields-include
	scan.startup.mode scan.bounded.mode scan.watermark.idle-timeout sink.delivery-guarantee
	properties.security.protocol properties.sasl.mechanism
	pipeline.name parallelism.default execution.checkpointing.interval
	table.exec.state.ttl table.exec.source.idle-timeout table.exec.mini-batch.enabled table.local-time-zone
	weir.on_error weir.dead_letter weir.on_late weir.late_topic weir.time.follow weir.postgres.create
	weir.mysql.create
	type catalog-type catalog-name catalog-database catalog-table format-version write.upsert.enabled
	weir.iceberg.commit_interval`)

var (
	// plainValue allows none of the characters that a secret could come with: those of a URL, of a
	// login such as user:password, or of a variable with a default value.
	plainValue   = regexp.MustCompile(`^[\w .;/+-]*$`)
	onlyVariable = regexp.MustCompile(`^\$\{\w+\}$`)
)

// isPlain reports whether the value of an option may be shown. A value such as ${PASSWORD} only
// names a variable, and so is safe for any option. Any other value needs both a harmless option and
// harmless characters.
func isPlain(o syntax.Option) bool {
	return onlyVariable.MatchString(o.Value) || slices.Contains(plainOptions, o.Key) && plainValue.MatchString(o.Value)
}
