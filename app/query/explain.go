package query

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/topology"
)

var (
	onlyVariable = regexp.MustCompile(`^\$\{\w+\}$`)
	notInWords   = regexp.MustCompile(`\W`)
	// notInComments matches the characters of a SQL string that would end or break a YAML comment.
	notInComments = regexp.MustCompile(`[\pC\p{Zl}\p{Zp}]`)
)

// explain prints the pipeline file that a new job would run, with a variable in place of each value
// that may be a secret. Comments at its end name the optimizer rules that were applied, and the
// results that timing can affect.
func (s *session) explain(ctx context.Context) error {
	p, c, err := s.compile(nil)
	if err != nil {
		return err
	}
	moved, ofMoved := s.reordered(ctx, p, c)
	if moved != nil {
		p, c = moved, ofMoved
	}
	ordered, ofOrdered := s.inKeyOrder(p)
	if ordered != nil {
		p, c = ordered, ofOrdered
	}
	for path, value := range p.Given {
		if !onlyVariable.MatchString(value.Value) && mayBeSecret(path, value.Value) {
			value.Value = "${" + strings.ToUpper(notInWords.ReplaceAllString(path, "_")) + "}"
			value.LineComment = "the value in the script is not shown"
		}
	}
	text, err := p.YAML()
	if err != nil {
		return err
	}
	if p.Until != "" {
		text = fmt.Appendf(text, "# The input is bounded: run this file with --until %s\n", p.Until)
	}
	if moved != nil {
		text = append(text, reorderedNote...)
	}
	if ordered != nil {
		text = append(text, keyOrderNote...)
	}
	if c.Graph != nil {
		for _, note := range c.Graph.Explain().Rules {
			text = fmt.Appendf(text, "# Rule %s\n", notInComments.ReplaceAllString(note.String(), " "))
		}
		for _, exception := range c.Graph.Exceptions(c.Spec) {
			text = fmt.Appendf(text, "# Timing can affect %s: %s\n", exception.Path, exception.Text)
		}
	}
	_, err = s.Out.Write(text)
	return err
}

const keyOrderNote = "# Rule order_lookup: lookups keep the order of each Kafka key, as in a new job\n" +
	"# For a job that has started without that, explain it with SET 'weir.order' = 'arrival'\n"

// inKeyOrder returns the pipeline that a new job runs in place of written if a lookup would reorder
// the records of a Kafka key ('key.fields'), and otherwise nil. In that pipeline, such a lookup is a
// broadcast: the table is copied to the subtasks, so the records of a key stay together and in order.
// See key_order.go in package lower.
func (s *session) inKeyOrder(written *lower.Pipeline) (*lower.Pipeline, *config.Config) {
	if written.LookupsToOrder == nil {
		return nil, nil
	}
	trial := *s
	trial.Warn, trial.ordersLookups = func(string) {}, true
	p, c, err := trial.compile(nil)
	if err != nil || c.Graph == nil {
		return nil, nil
	}

	// The optimizer rule key_lookup lets such a broadcast still find each row by its key. The new form
	// is used only if that rule applies to all of these lookups.
	broadcasts := slices.Clone(p.LookupsToOrder)
	for _, note := range c.Graph.Explain().Rules {
		broadcasts = slices.DeleteFunc(broadcasts, func(name string) bool {
			return note.Rule == "key_lookup" && note.Node == name
		})
	}
	if len(broadcasts) > 0 {
		return nil, nil
	}
	return p, c
}

const reorderedNote = "# Rule reorder_joins: the joins follow their equalities, as in a new job\n" +
	"# For a job that has started in the written order, explain it with SET 'weir.optimizer.rules' = 'false'\n"

// reordered returns the pipeline that a new job runs in place of the written one, or nil. The session
// then continues with that order of the joins.
func (s *session) reordered(
	ctx context.Context, written *lower.Pipeline, ofWritten *config.Config,
) (*lower.Pipeline, *config.Config) {
	if ofWritten.Spec.NoRules {
		return nil, nil
	}
	trial := *s
	trial.Warn = func(string) {}
	trial.script = lower.InPreferredOrder(s.text, *s.inputs.catalog(ctx), s.script)
	if trial.script == nil {
		return nil, nil
	}

	p, c, err := trial.compile(nil)
	if err != nil || reflect.DeepEqual(p.Root, written.Root) {
		return nil, nil
	}
	form := topology.ScriptForm{Written: ofWritten.Spec, Other: c.Spec}
	// The other order is not used if it changes the topics, or if only the written order has
	// compiled.
	if !form.KeepsTopics() || c.Graph == nil && ofWritten.Graph != nil {
		return nil, nil
	}
	s.script = trial.script
	return p, c
}

// plainKeys are the keys of sources and sinks that hold no secret.
var plainKeys = []string{
	"topic", "topic_pattern", "start", "on_error", "dead_letter", "time", "on_late", "late_topic", "schema", "key_schema",
	"decimals", "timestamp", "partitioner",
	"postgres.table", "postgres.key", "postgres.create", "postgres.rejects", "postgres.batch", "postgres.timeout",
	"mysql.table", "mysql.key", "mysql.create", "mysql.rejects", "mysql.batch", "mysql.timeout",
	"files.path", "files.format", "files.roll.every", "files.roll.size", "files.on_refused",
	"iceberg.namespace", "iceberg.table", "iceberg.partition_by", "iceberg.commit_interval", "iceberg.maintain",
	"iceberg.expire", "iceberg.on_refused", "iceberg.properties.format-version",
}

// ofAPI matches the keys in the section api of a lookup or a sink.
var ofAPI = regexp.MustCompile(`^(operators\.[^.]+\.lookup|sinks\.[^.]+\.deliver)\.api\.`)

// plainAPIKeys are the keys of the section api that hold no secret.
var plainAPIKeys = []string{
	"placeholders", "hosts", "timeout", "content_type", "success_codes", "ignored_codes", "retry_codes", "method", "mode",
	"result", "lenient", "requests",
}

// mayBeSecret reports false only for the keys that are known to hold no secret. path is a key of
// the pipeline file, such as operators.NAME.lookup.postgres.url. So parts[1] names a source, an
// operator or a sink, and parts[2] is its key or verb.
func mayBeSecret(path, value string) bool {
	parts := strings.Split(path, ".")
	switch {
	case strings.Contains(value, "@"), strings.Contains(value, "://") && strings.Contains(value, "?"):
		// A URL with credentials.
		return true
	case ofAPI.MatchString(path):
		return !slices.Contains(plainAPIKeys, parts[4])
	case parts[0] == "operators" && parts[2] == "lookup":
		// parts[3] is the kind of database, and parts[4] its option. Only the table is shown.
		return connector.IsDatabase(parts[3]) && parts[4] != "table"
	case parts[0] == "operators": // an option of a function, whose URL may have a token in its path
		return parts[2] == "apply" && (parts[3] == "url" || parts[3] == "headers")
	case parts[0] == "sources" && parts[2] == "fill":
		return len(parts) > 4 && connector.IsDatabase(parts[3]) && parts[4] != "table"
	case parts[0] == "sources", parts[0] == "sinks":
		return !slices.Contains(plainKeys, parts[2]) && !slices.Contains(plainKeys, strings.Join(parts[2:], "."))
	}
	// Any other path is a setting. It is shown if it is not secret, or if it only names the file
	// that holds a secret, as http.token_file does.
	return !slices.ContainsFunc(config.Keys(), func(k config.Key) bool {
		return k.Path == path && !k.Secret || k.Secret && k.FileTwin() == path
	})
}
