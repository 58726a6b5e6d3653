package config

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology/verb"
)

// lookupPath matches the two sections that can read a database: an operator's lookup, and a
// source's fill, which writes rows to the source's topic once before the job reads it.
var lookupPath = regexp.MustCompile(`^(operators\.[^.]+\.lookup|sources\.[^.]+\.fill)$`)

// apiSection matches the section that describes an HTTP API, in a lookup or a sink.
const apiSection = `(operators\.[^.]+\.lookup|sinks\.[^.]+\.deliver)\.api`

// apiUserPath matches the sections that can have an apiSection.
var apiUserPath = regexp.MustCompile(`^` + strings.TrimSuffix(apiSection, `\.api`) + `$`)

// requireLookupURL reports a section that names a database or an API without a URL. It is called for
// every section of a source, an operator or a sink. The pipeline compiler accepts a missing URL,
// because a trial run and a plan leave out a URL whose variable is not set. A lookup with stand_in
// has its rows in the file, and needs no URL.
func (d *document) requireLookupURL(section verb.Arg, n *yaml.Node, path string) {
	// A trial run and a program that processes no records may lack the URL. After an unresolved
	// error, the URL may be empty only because its variable is not set, which is already reported.
	if d.local || d.skipSecrets || len(d.unresolved) > 0 {
		return
	}
	if api := section.Get("api"); api.Given() && section.Get("stand_in").Text == "" && apiUserPath.MatchString(path) {
		d.requireAPIAddress(api, n, path+".api")
	}
	if !lookupPath.MatchString(path) {
		return
	}

	for _, key := range []string{"postgres", "mysql"} {
		database := section.Get(key)
		if database.Given() && database.Get("url").Text == "" && section.Get("stand_in").Text == "" {
			d.fault(n, path+"."+key+".url", "is missing, expected %s://USER:PASSWORD@HOST:PORT/DATABASE", key)
		}
	}
}

// requireAPIAddress reports an API without its URL, or with only a part of its OAuth login.
func (d *document) requireAPIAddress(api verb.Arg, n *yaml.Node, path string) {
	if api.Get("url").Text == "" {
		d.fault(n, path+".url", "is missing, expected a URL such as https://HOST/PATH")
	}
	if oauth := api.Get("oauth"); oauth.Given() && (oauth.Get("url").Text == "" || oauth.Get("request").Text == "") {
		d.fault(n, path+".oauth", "needs both the URL of the token endpoint and the request for it")
	}
}
