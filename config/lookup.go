package config

import (
	"regexp"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology/verb"
)

// lookupPath matches the two sections that can read a database: an operator's lookup, and a
// source's fill, which writes rows to the source's topic once before the job reads it.
var lookupPath = regexp.MustCompile(`^(operators\.[^.]+\.lookup|sources\.[^.]+\.fill)$`)

// requireLookupURL reports a lookup or a fill that names a database without a URL. It is called for
// every section of a source, an operator or a sink. The pipeline compiler accepts a missing URL,
// because a trial run and a plan leave out a URL whose variable is not set. A lookup with stand_in
// has its rows in the file, and needs no URL.
func (d *document) requireLookupURL(section verb.Arg, n *yaml.Node, path string) {
	// A trial run and a program that processes no records may lack the URL. After an unresolved
	// error, the URL may be empty only because its variable is not set, which is already reported.
	if d.local || d.skipSecrets || !lookupPath.MatchString(path) || len(d.unresolved) > 0 {
		return
	}

	for _, key := range []string{"postgres", "mysql"} {
		database := section.Get(key)
		if database.Given() && database.Get("url").Text == "" && section.Get("stand_in").Text == "" {
			d.fault(n, path+"."+key+".url", "is missing, expected %s://USER:PASSWORD@HOST:PORT/DATABASE", key)
		}
	}
}
