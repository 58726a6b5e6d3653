package weir_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/record"
)

// journal appends values to a bbolt database, which also holds the positions. The file is local, so
// this destination suits a job with one instance.
type journal struct{ *bbolt.DB }

var valuesBucket, positionsBucket = []byte("values"), []byte("positions")

func openJournal(_ context.Context, options map[string]string) (weir.Destination, error) {
	db, err := bbolt.Open(options["file"], 0o600, &bbolt.Options{Timeout: time.Second})
	return journal{db}, err
}

func positionKey(p record.Position) []byte { return fmt.Appendf(nil, "%s/%d", p.Topic, p.Partition) }

// storedOr returns the stored position of p's partition, or p if there is none.
func storedOr(tx *bbolt.Tx, p record.Position) (record.Position, error) {
	positions := tx.Bucket(positionsBucket)
	if positions == nil || positions.Get(positionKey(p)) == nil {
		return p, nil
	}
	err := json.Unmarshal(positions.Get(positionKey(p)), &p)
	return p, err
}

func (j journal) Resume(_ context.Context, first record.Position) (at record.Position, err error) {
	err = j.View(func(tx *bbolt.Tx) error {
		at, err = storedOr(tx, first)
		return err
	})
	return at, err
}

func (j journal) Write(_ context.Context, records []record.Record, stored, next record.Position) error {
	return j.Update(func(tx *bbolt.Tx) error {
		if at, err := storedOr(tx, stored); err != nil {
			return err
		} else if at != stored {
			return errors.New("another writer has moved the position")
		}
		values, errValues := tx.CreateBucketIfNotExists(valuesBucket)
		positions, errPositions := tx.CreateBucketIfNotExists(positionsBucket)
		text, errText := json.Marshal(next)
		if err := errors.Join(errValues, errPositions, errText); err != nil {
			return err
		}
		for _, r := range records {
			n, err := values.NextSequence()
			if err != nil {
				return err
			}
			if err := values.Put(fmt.Appendf(nil, "%020d", n), r.Value); err != nil {
				return err
			}
		}
		return positions.Put(positionKey(next), text)
	})
}

// A sink selects this destination with destination: {name: journal, options: {file: journal.db}}.
func ExampleWithDestination() {
	weir.Main(weir.WithDestination("journal", openJournal))
}
