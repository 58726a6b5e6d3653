//go:build integration

package sqlsink

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/postgrestest"
)

// The offset of the former topic says nothing about the older values of a key in the new one.
func TestARecreatedTopicWaitsForItsOlderPartitions(t *testing.T) {
	db := postgrestest.Start(t).Create(t)
	db.Query("CREATE TABLE t (id int PRIMARY KEY)")
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.partition, d.ends = 1, []int64{0, 0}
	d.add("7", "{}").succeeds()

	at := record.Position{Topic: "out", TopicID: record.TopicID{2}, Partition: 1, LeaderEpoch: -1}
	if _, err := d.writer.Resume(t.Context(), at, []int64{1, 1}); err != nil {
		t.Fatal(err)
	}

	at.Offset = 1
	_, err := d.writer.Write(t.Context(), t.Context(), destination.Batch{Records: d.log, Next: at})
	if !errors.Is(err, destination.ErrWaiting) {
		t.Errorf("got %v, want to wait for partition 0", err)
	}
}
