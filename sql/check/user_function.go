package check

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

// These are the options of CREATE FUNCTION. functionOptions apply to every function, and
// serviceOptions only to one that calls a service over HTTP. An entry with a final dot is a prefix,
// as for 'headers.Authorization'.
var (
	functionOptions = []string{"batch", "lanes", "on_error", "dead_letter"}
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
		names := func(known string) bool {
			return o.Key == known || strings.HasSuffix(known, ".") && strings.HasPrefix(o.Key, known)
		}
		switch {
		case slices.Contains(functionOptions, o.Key):
		case !slices.ContainsFunc(serviceOptions, names):
			report.Errorf(o.Pos, "%s", connector.UnknownKey(o.Key, slices.Concat(functionOptions, serviceOptions)))
		case f.InGo:
			report.Errorf(o.Pos, "this option is for a service; remove it, or remove LANGUAGE GO")
		}
	}

	if s.Functions == nil {
		s.Functions = map[string]*syntax.Function{}
	}
	s.Functions[name.Text] = f
}
