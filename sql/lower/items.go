package lower

import "github.com/weirstream/weir/sql/syntax"

// ItemPos returns the place in the script of the source, operator or sink at path, such as
// sinks.totals. It reports false for an item that the script does not define.
func (d *Document) ItemPos(path string) (syntax.Pos, bool) {
	at, found := d.positions[path]
	return at, found
}
