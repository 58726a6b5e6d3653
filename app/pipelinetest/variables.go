package pipelinetest

import (
	"fmt"
	"os"
	"regexp"
)

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// parseVariables reads the section "variables:" of a test file, which sets environment variables for
// the pipeline. Its errors quote no value, because a value may be a secret.
func (p *parser) parseVariables(given entry) map[string]string {
	if !given.given() {
		return nil
	}

	variables := map[string]string{}
	for _, e := range p.entries(given.value, given.name) {
		if !variableName.MatchString(e.name) {
			p.fault(e.key.Line, "a variable is NAME: VALUE, and its name has only letters, digits and underscores")
			continue
		}
		variables[e.name], _ = p.scalar(e)
	}
	return variables
}

// environment has the earlier value of each variable that a test file has set, or nil if it had none.
type environment map[string]*string

// set changes the environment of the process, because that is where a pipeline reads both the
// variables in its options and its secrets. A variable that set has changed before is left alone,
// so that its earlier value is not lost.
func (e environment) set(variables map[string]string) error {
	for name, value := range variables {
		if _, isSet := e[name]; isSet {
			continue
		}

		e[name] = nil
		if earlier, ok := os.LookupEnv(name); ok {
			e[name] = &earlier
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("the variable %s cannot be set: %w", name, err)
		}
	}
	return nil
}

// restore undoes set. It cannot fail, because the names and the values were valid before.
func (e environment) restore() {
	for name, earlier := range e {
		if earlier == nil {
			_ = os.Unsetenv(name)
		} else {
			_ = os.Setenv(name, *earlier)
		}
	}
}
