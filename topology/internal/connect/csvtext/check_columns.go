package csvtext

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// CheckColumns reports each name in columns, the option csv.columns, that is listed twice. fields
// has the known fields of the stream. If closed is true, the stream has no others, and a column
// that is not among them is an error too. at locates the errors.
func CheckColumns(errorf args.Errorf, at verb.Arg, columns, fields []string, closed bool) {
	for i, name := range columns {
		if slices.Contains(columns[:i], name) {
			errorf(at, "%s is listed twice; to repeat a column, use a map", name)
		} else if closed && !slices.Contains(fields, name) {
			errorf(at, "the stream has no field %q%s", name, args.OneOf(name, fields))
		}
	}
}
