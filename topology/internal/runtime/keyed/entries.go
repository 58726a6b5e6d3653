package keyed

import "github.com/weirstream/weir/topology/verb"

// Entries visits the stored entries of one step. An entry is valid only during its visit.
type Entries func(visit func(verb.Entry) error) error

// Migrated returns the entries after a migration that has only Value and Finish. It can be used once.
func (stored Entries) Migrated(m verb.Migration) Entries {
	return func(visit func(verb.Entry) error) error {
		err := stored(func(e verb.Entry) error {
			value, keep, err := m.Value(e)
			if err != nil || !keep {
				return err
			}
			e.Value = value
			return visit(e)
		})
		if err != nil || m.Finish == nil {
			return err
		}
		return m.Finish(visit)
	}
}
