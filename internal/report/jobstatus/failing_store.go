package jobstatus

import (
	"fmt"
	"maps"
	"slices"
)

// addFailingStore takes the status of another instance. If that instance cannot write its
// checkpoint files, it adds the instance's Store to s.FailingStores. It copies the map first,
// because other copies of s may share it.
func (s *Status) addFailingStore(of *Status) {
	if of.Store.FailingSince.IsZero() {
		return
	}

	all := map[string]Store{}
	maps.Copy(all, s.FailingStores)
	all[of.Instance] = of.Store
	s.FailingStores = all
}

// failingStore finds an instance that cannot write its checkpoint files, which stops the commits
// of the whole job.
func failingStore(s *Status) *Diagnosis {
	if !s.Store.FailingSince.IsZero() {
		return failedWrite(s.Store, "")
	}

	for _, instance := range slices.Sorted(maps.Keys(s.FailingStores)) {
		// An entry for this instance is out of date: s.Store is more recent, and shows no failure.
		if instance != s.Instance {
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
