package scriptnames

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// options has the words of a script for the options of verbs that the verdict on an edit can name.
// An entry has no article if the messages supply one.
var options = map[string]string{
	"join.between":   "time bound",
	"join.broadcast": "whether the JOIN has a key",
	"join.history":   "the TTL of the versions",
	"join.key":       "the key of the right side",
	"join.on":        "ON",
	"join.select":    "the list of columns",
	"join.time":      "FOR SYSTEM_TIME AS OF",
	"join.ttl":       "TTL",
	"join.type":      "the type of the JOIN",
	"top.by":         "ORDER BY",
	"top.n":          "the limit",
	"top.place_as":   "the stored rank",
	"top.ties":       "the function for ties",
	"top.until":      "the end of the window",
	"window.every":   "the slide of the window",
	"window.gap":     "the gap of the session",
	"window.offset":  "the offset of the window",
	"window.size":    "the size of the window",
	"window.step":    "the step of the window",
	"window.zone":    "the time zone of the window",
}

// optionPattern returns a regular expression for the keys of options.
func optionPattern() string {
	var paths []string
	for _, path := range slices.Sorted(maps.Keys(options)) {
		paths = append(paths, regexp.QuoteMeta(path)+`\b`)
	}
	return strings.Join(paths, "|")
}
