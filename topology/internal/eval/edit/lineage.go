package edit

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// State is valid only while its keys and values mean what they meant when it was stored. So the
// compiler describes in words how each field is computed, and compares that meaning with the one in
// the checkpoint. format.Shape.Made has these descriptions for a stream.
//
// This file adds the edits of set and drop to them. For example, after a drop of customer.email,
// the meaning of an expression that reads customer ends in ", with customer.email dropped".

// mark precedes the path of an edited field in format.Shape.Made. No column starts with a space.
const mark = " "

const setTo = "set to ("

// Note returns a copy of made, a format.Shape.Made, with an entry for each edit. meaning describes
// an expression in words. Entries are by path, so that a new mask for customer.email leaves the
// meaning of the key customer.id unchanged. An edit replaces the entries of earlier edits at or
// inside its path.
func Note(made map[string]string, edits []verb.Edit, meaning func(verb.Expression) string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, made)
	for _, e := range edits {
		maps.DeleteFunc(out, func(name, _ string) bool {
			earlier, isEdit := edited(name)
			return isEdit && Path(e.Path).Contains(earlier)
		})
		means := "dropped"
		if e.Through != "" {
			means = setTo + "function " + e.Through + " of " + meaning(e.Value) + ")"
		} else if e.Value != nil {
			means = setTo + meaning(e.Value) + ")"
		}
		out[mark+Path(e.Path).String()] = means
	}
	return out
}

// NoteConversion returns a copy of made with an entry for a field that a source converts to a type.
func NoteConversion(made map[string]string, path Path, typeName string) map[string]string {
	out := map[string]string{mark + path.String(): "read as " + typeName}
	maps.Copy(out, made)
	return out
}

// edited returns the path of an entry that Note has made.
func edited(name string) (Path, bool) {
	text, isEdit := strings.CutPrefix(name, mark)
	path, err := ParsePath(text)
	return path, isEdit && err == nil
}

// Describe returns the edits in made that affect the fields at paths, as a suffix for the meaning of
// an expression. It is empty if there are none. Checkpoints store it, so the wording must never change.
func Describe(made map[string]string, paths ...[]string) (suffix string) {
	for _, name := range slices.Sorted(maps.Keys(made)) {
		path, isEdit := edited(name)
		if isEdit && slices.ContainsFunc(paths, func(read []string) bool { return path.Overlaps(read) }) {
			suffix += ", with" + name + " " + made[name]
		}
	}
	return suffix
}
