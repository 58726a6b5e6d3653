package jobstatus

import (
	"fmt"
	"maps"
	"slices"
)

// addFailingStore notes that another instance cannot write. It leaves the map of s alone.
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

func failedWrite(store Store, where string) *Diagnosis {
	what := "checkpoint store"
	if store.InStateDir {
		what = "state directory"
	}
	return &Diagnosis{Level: Blocked, Text: fmt.Sprintf("The %s is failing%s: %s", what, where, quoted(store.Error)),
		Advice: "No results are committed until it accepts writes."}
}
