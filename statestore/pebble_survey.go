package statestore

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// After a restart places knows nothing. Each look-up asks the database then: a filter in every layer that is not merged yet, and blocks that are read
// again and again, for three times what the value itself costs. It is also when a job has the most to catch up with. So as soon as the changes of a table
// come with their places, those of all other keys are read from the database, behind the stream.

// surveyedAtOnce is how many entries of the database are looked at together.
const surveyedAtOnce = 1024

// errSurveyEnds comes when the database is being closed, places are full, or what is found may no longer be the newest.
var errSurveyEnds = errors.New("the survey ends")

// surveys are those of one database.
type surveys struct {
	// begun has their tables. Where places are forgotten because memory is short there is no other survey: it would fill them again.
	begun  map[uint32]bool
	all    sync.WaitGroup
	active atomic.Int32
}

// running may be asked by any goroutine.
func (s *surveys) running() bool { return s.active.Load() > 0 }

// survey reads the places of a table.
type survey struct {
	*database
	table uint32
	// most is the memory that places may take by then, in bytes.
	most int64
	// forgotten is how often places had been when it began.
	forgotten int
}

// survey has places learn where the database has the values of a table, until they take so many bytes. All that changes from now on is in places at once, so
// what they know by then is newer than what is found.
func (t *tier) survey(d *database, table uint32, most int64) {
	s := survey{d, table, most, d.values.IndexEpoch()}
	d.surveys.active.Add(1)
	d.surveys.all.Go(func() {
		defer d.surveys.active.Add(-1)
		for g := range t.options.Groups {
			group := record.KeyGroup(g) //nolint:gosec // few
			if t.at(group) == d && s.group(group) != nil {
				return // look-ups ask the database as before; a damaged file has been told of by then
			}
		}
	})
}

func (s survey) group(group record.KeyGroup) error {
	batch, seen := make([]blob.Located, 0, surveyedAtOnce), 0
	err := s.scan(layout.AppendPrefix(nil, s.table, group), layout.UpperBound(s.table, group), func(key, entry []byte) error {
		if l, ok := s.values.Locate(key, entry); ok {
			batch = append(batch, l)
		}
		if seen++; seen%surveyedAtOnce > 0 {
			return nil
		}
		err := s.learn(group, batch)
		batch = batch[:0]
		return err
	})
	if err != nil {
		return err
	}
	return s.learn(group, batch)
}

func (s survey) learn(group record.KeyGroup, batch []blob.Located) error {
	if s.closing.Load() || s.values.IndexBytes() > s.most || !s.values.Restore(group, batch, s.forgotten) {
		return errSurveyEnds
	}
	return nil
}

// unmerged is the number of layers that the database has taken up and not merged yet.
func (d *database) unmerged() int {
	levels, err := d.db.SSTables()
	if err != nil {
		return 0 // it decides only what comes first
	}
	return len(levels[0])
}

// settling says that look-ups are slow for a short while: the database has many layers, and a survey runs or may begin with the next one.
func (d *database) settling() bool {
	return (d.tallies == nil || d.surveys.running()) && d.unmerged() > compactedLayers
}

// giveUp selects the blob files whose live values the next SSTable will rewrite.
func (d *database) giveUp(layers int) (blob.LiveValues, error) {
	if d.settling() { // each value would cost a slow lookup, and the checkpoint a minute
		d.values.SkipGC()
		return blob.LiveValues{}, nil
	}
	return d.values.PickForGC(d.db, blob.FilesPerSSTable*layers)
}
