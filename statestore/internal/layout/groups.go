package layout

import "github.com/weirstream/weir/record"

// GroupSet is a bit set of key groups. The zero value is empty.
type GroupSet []uint64

// Add adds group to the set. groups is the number of key groups of the job.
func (g *GroupSet) Add(group, groups int) {
	if *g == nil {
		*g = make(GroupSet, (groups+63)/64)
	}
	(*g)[group/64] |= 1 << (group % 64)
}

// Has reports whether group is in the set.
func (g GroupSet) Has(group record.KeyGroup) bool {
	return int(group)/64 < len(g) && g[group/64]&(1<<(group%64)) != 0
}

// List returns the key groups in ascending order.
func (g GroupSet) List() []record.KeyGroup {
	var list []record.KeyGroup
	for i := range 64 * len(g) {
		if g[i/64]&(1<<(i%64)) != 0 {
			list = append(list, record.KeyGroup(i))
		}
	}
	return list
}
