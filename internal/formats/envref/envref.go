// Package envref resolves references to environment variables in a text.
package envref

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
)

var (
	// Pattern matches a reference, also an escaped or an invalid one.
	Pattern = regexp.MustCompile(`\$?\$\{[^}]*\}`)
	// variableIn captures the name of a valid reference, and its default with the leading colon.
	variableIn = regexp.MustCompile(`^\$\{([A-Za-z_][A-Za-z0-9_]*)(:[^}]*)?\}$`)
	// ErrSyntax marks an invalid reference.
	ErrSyntax = errors.New("expected ${NAME} or ${NAME:default}; $${ stands for ${ itself")
)

// Expand replaces ${NAME} and ${NAME:default} by the environment's values; $${ stands for ${ itself.
func Expand(text string) (string, error) {
	var fault error
	out := Pattern.ReplaceAllStringFunc(text, func(ref string) string {
		if strings.HasPrefix(ref, "$$") {
			return ref[1:]
		}
		m := variableIn.FindStringSubmatch(ref)
		if m == nil {
			fault = fmt.Errorf("%s is not a valid variable reference, %w", ref, ErrSyntax)
			return ref
		}
		if value, set := os.LookupEnv(m[1]); set {
			return value
		}
		if m[2] == "" {
			fault = fmt.Errorf("environment variable %s is not set; set it, or give a default with ${%s:value}", m[1], m[1])
			return ref
		}
		return m[2][1:]
	})
	return out, fault
}

// Escape returns the text that Expand turns into the given one.
func Escape(text string) string {
	return Pattern.ReplaceAllStringFunc(text, func(ref string) string { return "$" + ref })
}
