package jobstatus

import (
	"fmt"
	"maps"
	"slices"
)

// addFailingStore adds the store of another instance to s.FailingStores, if that instance cannot
// write. It copies the map, which other copies of the status may share.
func (s *Status) addFailingStore(of *Status) {
	if of.Store.FailingSince.IsZero() {
		return
	}

	all := map[string]Store{}
	maps.Copy(all, s.FailingStores)
	all[of.Instance] = of.Store
	s.FailingStores = all
}

// failingStore finds a write that fails. One instance that cannot write stops the commits of all.
func failingStore(s *Status) *Diagnosis {
	if !s.Store.FailingSince.IsZero() {
		return failedWrite(s.Store, "")
	}

	for _, instance := range slices.Sorted(maps.Keys(s.FailingStores)) {
		if instance != s.Instance { // s.Store is more recent
			return failedWrite(s.FailingStores[instance], " at instance "+instance)
		}
	}
	return nil
}

// failedWrite describes the failing write of one instance. where names that instance, and is empty
// for this one.
func failedWrite(store Store, where string) *Diagnosis {
	what := "checkpoint store"
	if store.InStateDir {
		what = "state directory"
	}
	return &Diagnosis{Level: Blocked, Text: fmt.Sprintf("The %s is failing%s: %s", what, where, quoted(store.Error)),
		Advice: "No results are committed until it accepts writes."}
}
