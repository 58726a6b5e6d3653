package config

import (
	"regexp"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology/verb"
)

var lookupPath = regexp.MustCompile(`^(operators\.[^.]+\.lookup|sources\.[^.]+\.fill)$`)

// requireLookupURL reports a lookup or a fill without a URL. The compiler accepts one, because a trial run and
// a plan leave out a URL whose variable is not set.
func (d *document) requireLookupURL(section verb.Arg, n *yaml.Node, path string) {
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
