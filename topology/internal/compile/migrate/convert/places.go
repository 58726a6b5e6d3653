package convert

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/verb"
)

// keepPlaces emits the places of the rows of a stored step.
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

// outdatedPlaces returns the places of the rows whose changes wait in a stored step. The backfill
// drops those changes, so the rows go by the dates in their table.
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
