package query

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/config"
)

var (
	onlyVariable = regexp.MustCompile(`^\$\{\w+\}$`)
	notInWords   = regexp.MustCompile(`\W`)
	// notInComments matches the characters of a SQL string that would end or break a YAML comment.
	notInComments = regexp.MustCompile(`[\pC\p{Zl}\p{Zp}]`)
)

// explain prints the pipeline file, with a variable in place of each value that may be a secret.
func (s *session) explain() error {
	p, c, err := s.compile(nil)
	if err != nil {
		return err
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

// plainKeys are the keys of sources and sinks that hold no secret.
var plainKeys = []string{
	"topic", "topic_pattern", "start", "on_error", "dead_letter", "time", "on_late", "late_topic", "schema", "key_schema",
	"decimals", "timestamp", "partitioner",
	"postgres.table", "postgres.key", "postgres.create", "postgres.rejects", "postgres.batch", "postgres.timeout",
	"files.path", "files.format", "files.roll.every", "files.roll.size", "files.on_refused",
}

// mayBeSecret reports false only for the keys that are known to hold no secret.
func mayBeSecret(path, value string) bool {
	parts := strings.Split(path, ".")
	switch {
	case strings.Contains(value, "@"), strings.Contains(value, "://") && strings.Contains(value, "?"):
		// A URL with credentials.
		return true
	case parts[0] == "operators" && parts[2] == "lookup":
		return parts[3] == "postgres" && parts[4] != "table"
	case parts[0] == "operators": // an option of a function, whose URL may have a token in its path
		return parts[2] == "apply" && (parts[3] == "url" || parts[3] == "headers")
	case parts[0] == "sources" && parts[2] == "fill":
		return len(parts) > 4 && parts[3] == "postgres" && parts[4] != "table"
	case parts[0] == "sources", parts[0] == "sinks":
		return !slices.Contains(plainKeys, parts[2]) && !slices.Contains(plainKeys, strings.Join(parts[2:], "."))
	}
	return !slices.ContainsFunc(config.Keys(), func(k config.Key) bool {
		return k.Path == path && !k.Secret || k.Secret && k.FileTwin() == path
	})
}
