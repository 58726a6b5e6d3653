package scriptnames

import "cmp"

// options translates the options of verbs into the words of a script. The messages that tell
// whether an edited job can keep its state name these options. An entry has no article if those
// messages supply one.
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

// Terms gives a message about one step the words of the script. The zero Terms changes no name.
type Terms struct {
	names *Names
	step  string
}

// Terms returns the terms for a step.
func (n *Names) Terms(step string) Terms { return Terms{n, step} }

// Option returns the words for an option of a verb, such as top.by. An operator from a pipeline file
// keeps the names of its options.
func (t Terms) Option(path string) string {
	if t.names.Of(t.step).Clause == "" {
		return path
	}
	return cmp.Or(options[path], path)
}

// Column returns the column for a generated field of the step or of its inputs. Other names stay.
func (t Terms) Column(field string) string {
	item := t.names.Of(t.step)
	return cmp.Or(item.Columns[field], item.InputColumns[field], field)
}
