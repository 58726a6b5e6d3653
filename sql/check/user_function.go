package check

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/check/calls"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

// These are the options of CREATE FUNCTION. functionOptions apply to every function,
// serviceOptions only to one that calls a service over HTTP, and stateOptions only to one with a
// TABLE parameter. An entry with a final dot is a prefix, as for 'headers.Authorization'.
var (
	functionOptions = []string{"batch", "lanes", "on_error", "dead_letter"}
	stateOptions    = []string{"ttl", "retry.after", "retry.max_waiting"}
	serviceOptions  = []string{
		"url", "socket", "timeout", "headers.", "header_files.", "tls.ca", "tls.cert", "tls.key", "tls.server_name",
	}
)

var functionName = regexp.MustCompile(`^[A-Za-z]\w{0,63}$`)

// declareFunction checks the name and the option keys of CREATE FUNCTION, and adds the function to
// the script. A function either has LANGUAGE GO, or needs the url or the socket of its service.
// s.Functions keeps a function even after DROP FUNCTION, so a script can use each name only once.
func (s *Script) declareFunction(f *syntax.Function, report *syntax.Report) {
	name := f.Name
	locates := func(o syntax.Option) bool { return o.Key == "url" || o.Key == "socket" }
	switch {
	case !functionName.MatchString(name.Text):
		report.Errorf(name.Pos, "the name of a function is an ASCII letter and up to 63 letters, digits and underscores")
	case s.Functions[name.Text] != nil:
		report.Errorf(name.Pos, "the job had a function called %s before; choose another name", name.Text)
	case !f.InGo && !slices.ContainsFunc(f.Options, locates):
		report.Errorf(name.Pos, "the function needs WITH ('url' = 'http://127.0.0.1:8080/%s'), or LANGUAGE GO", name.Text)
	}

	for _, o := range f.Options {
		checkFunctionOption(f, o, report)
	}
	for _, p := range f.Params {
		if f.TakesTables() && calls.IsCommonParam(p.Name) {
			report.Errorf(name.Pos, "every function with a TABLE parameter has the parameter %s; remove it", p.Name)
		}
	}

	if s.Functions == nil {
		s.Functions = map[string]*syntax.Function{}
	}
	s.Functions[name.Text] = f
}

func checkFunctionOption(f *syntax.Function, o syntax.Option, report *syntax.Report) {
	names := func(known string) bool {
		return o.Key == known || strings.HasSuffix(known, ".") && strings.HasPrefix(o.Key, known)
	}
	// A Go function with state is called for one event at a time.
	limitsService := f.TakesTables() && (o.Key == "batch" || o.Key == "lanes")

	switch {
	case slices.Contains(stateOptions, o.Key):
		if !f.TakesTables() {
			report.Errorf(o.Pos, "this option is for a function with a TABLE parameter, which has state; remove it")
		}
	case slices.Contains(functionOptions, o.Key) && !limitsService:
	case !slices.ContainsFunc(serviceOptions, names) && !limitsService:
		known := slices.Concat(functionOptions, serviceOptions)
		if f.TakesTables() {
			known = append(known, stateOptions...)
		}
		report.Errorf(o.Pos, "%s", connector.UnknownKey(o.Key, known))
	case f.InGo:
		report.Errorf(o.Pos, "this option is for a service; remove it, or remove LANGUAGE GO")
	}
}
