package convert

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/verb"
)

// If two users share the email that is a sink's key, the one that changed last wins. A backfill
// sends all rows again in another order, so the other user could win afterwards. The place of a row
// is its position in the order of changes. The verb is last_row, which package latest implements.
// This file saves the places while the rest of the operator's state is dropped, so that each
// scanned row gets its place back.
//
// ../../doc.go defines "backfill".

// keepPlaces emits the places of the rows of a stored step. k.Aged is set if the edit changes where
// the times of the rows come from. Old and new places are then not comparable, so each stored place
// is made older than all new ones. A name identifies one row, by its key and its origin in the
// input table. WalkMerged joins the entries of each key, as PlacesIn requires.
func keepPlaces(k *action.KeepPlaces, step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	outdated, err := outdatedPlaces(step, walk)
	if err != nil {
		return err
	}

	saver := latest.NewSaver(c.to, emit)
	save := func(name, place []byte) error {
		if outdated.has(name) {
			return nil
		}
		if k.Aged {
			place = latest.AgePlace(place)
		}
		return saver.Save(name, place)
	}
	if err := latest.WalkMerged(walk, step, func(e verb.Entry) error { return latest.PlacesIn(e, save) }); err != nil {
		return err
	}
	return saver.Finish()
}

// outdatedPlaces returns the names of the rows for which a change waits in a stored step. The
// backfill drops that waiting change, and the stored place is from before it, so the place is not
// saved. Such a row is instead ordered by the time that its table has stored with it.
func outdatedPlaces(step string, walk Walk) (keySet, error) {
	outdated := keySet{}
	err := walk(step, func(e verb.Entry) error {
		if len(outdated) > maxFinalKeys {
			return PrematureError{Moment: "over 16 million rows were waiting for the watermark"}
		}
		return latest.OutdatedIn(e, func(name []byte) { outdated[digestOf(name)] = true })
	})
	return outdated, err
}
