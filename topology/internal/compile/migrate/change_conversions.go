package migrate

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/verb"
)

// otherConversions warns of each column that a source now decodes in another way than it did for its stored
// rows. It does not object, because the usual edit only names the encoding that those rows had anyway.
func otherConversions(p operatorPair, t *Transition) string {
	before, now := blueprint.ConversionsOf(p.before, p.was.Name), blueprint.ConversionsOf(p.now, p.is.Name)
	for _, column := range slices.Sorted(maps.Keys(now)) {
		if now[column].Replaces(before[column]) {
			t.warn(column, verb.Kept, "new records are decoded as "+string(now[column])+
				", and the stored rows keep their values; those may be misread, now or once a query uses this column, "+
				"until you run weir rebuild")
		}
	}
	return ""
}
