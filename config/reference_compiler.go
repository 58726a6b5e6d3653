package config

import (
	"slices"
	"strings"
)

const generatedHead = `
## Keys that the SQL compiler sets

You do not need to choose these keys. The compiler sets them for a script, and they appear in the output of ` +
	"`EXPLAIN`" + `.
They are also valid in any pipeline file.
`

// generatedKeys are the keys and sections that the reference lists apart from those that users choose.
var generatedKeys = strings.Fields(`
	compiler optimizer.sql_rules
	sources.NAME.key_type sources.NAME.null_unless sources.NAME.required
	sources.NAME.time.invalid sources.NAME.time.order
	operators.NAME.join.event_time operators.NAME.map_once operators.NAME.match.values
	operators.NAME.lookup.prefilter operators.NAME.lookup.stand_in operators.NAME.lookup.unpadded
	operators.NAME.to_changelog operators.NAME.op_codes operators.NAME.from_changelog
	operators.NAME.top.latest operators.NAME.top.row_key operators.NAME.unnest_output operators.NAME.left_rest`)

// isGenerated reports whether path is one of generatedKeys, or is below one.
func isGenerated(path string) bool {
	return slices.ContainsFunc(generatedKeys, func(key string) bool { return strings.HasPrefix(path+".", key+".") })
}
