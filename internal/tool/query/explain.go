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
	if c.Graph != nil {
		for _, exception := range c.Graph.Exceptions(c.Spec) {
			text = fmt.Appendf(text, "# Timing can affect %s: %s\n", exception.Path, exception.Text)
		}
	}
	_, err = s.Out.Write(text)
	return err
}

// mayBeSecret reports false only for the keys that are known to hold no secret.
func mayBeSecret(path, value string) bool {
	parts := strings.Split(path, ".")
	switch {
	case strings.Contains(value, "@"): // a URL with a password
		return true
	case parts[0] == "sources", parts[0] == "sinks":
		return parts[2] == "deliver" || strings.HasSuffix(path, ".postgres.url")
	}
	return !slices.ContainsFunc(config.Keys(), func(k config.Key) bool {
		return k.Path == path && !k.Secret || k.Secret && k.FileTwin() == path
	})
}
