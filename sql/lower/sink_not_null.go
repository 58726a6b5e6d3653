package lower

import "github.com/weirstream/weir/sql/relation"

// writeNotNull lists the columns in which a sink refuses a null.
func writeNotNull(sink section, out *relation.Output) {
	if out.NotNull != nil {
		sink.setList("not_null", out.NotNull...)
	}
	if out.KeyNotNull != nil {
		sink.setList("key_not_null", out.KeyNotNull...)
	}
}
