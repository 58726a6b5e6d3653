package stored

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// InScript gives a refusal of the transitions in list the words of the script. It returns any other
// error as it is.
func InScript(s *settings.Settings, list []topology.Transition, err error) error {
	names := topology.ComparedNames(s.Graph, list)
	if names == nil || !failure.NeedsIntervention(err) {
		return err
	}

	reword := func(text string) string { return names.Reword("", dropByView(s, list, text)) }
	return &rewordedError{cause: err, text: reword(err.Error()), redacted: reword(redact.Error(err))}
}

type rewordedError struct {
	cause          error
	text, redacted string
}

// Error implements error.
func (e *rewordedError) Error() string { return e.text }

// Redacted implements redact.Redacter.
func (e *rewordedError) Redacted() string { return e.redacted }

// Unwrap returns the cause.
func (e *rewordedError) Unwrap() error { return e.cause }

const dropFlag = "--drop-state="

var dropAdvice = regexp.MustCompile(dropFlag + `[\w.-]*\w`)

// dropByView names a view in each --drop-state of a message, unless the flag would then drop more.
func dropByView(s *settings.Settings, list []topology.Transition, message string) string {
	return dropAdvice.ReplaceAllStringFunc(message, func(flag string) string {
		names := topology.ComparedNames(s.Graph, list)
		step := strings.TrimPrefix(flag, dropFlag)
		alsoAtRisk := func(t topology.Transition) bool {
			isSibling := !covers([]string{step}, t.Name()) && names.View(t.Name()) == names.View(step)
			return isSibling && (topology.Forwards(&t) || t.MayRefuse() || len(t.Losses()) > 0)
		}

		if slices.ContainsFunc(list, alsoAtRisk) {
			return flag
		}
		return dropFlag + dropName(s, list, step)
	})
}

// adviseDropsByView applies dropByView to the reasons in list.
func adviseDropsByView(s *settings.Settings, list []topology.Transition) {
	for _, t := range list {
		for i, c := range t.Changes {
			t.Changes[i].Reason = dropByView(s, list, c.Reason)
		}
	}
}
