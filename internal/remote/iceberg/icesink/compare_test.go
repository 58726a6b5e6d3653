package icesink

import (
	"context"
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// lakeLog is the topic of a lake. first is the log start offset of its partitions.
type lakeLog struct {
	*lake
	first int64
}

func (l lakeLog) Read(_ context.Context, partition int32, from, to int64, visit func(*record.Record)) error {
	for _, r := range l.records[partition] {
		if r.Offset >= max(from, l.first) && r.Offset < to {
			visit(&r)
		}
	}
	return nil
}

func (l lakeLog) Spans(context.Context) (spans []sqltable.Span, _ error) {
	for _, records := range l.records {
		spans = append(spans, sqltable.Span{From: l.first, To: int64(len(records))})
	}
	return spans, nil
}

// wantCounts checks the equal, missing, extra and repeated rows, and the reasons for unchecked ones.
func (l lakeLog) wantCounts(want string, since ...int64) {
	l.Helper()
	var r verification.Output
	o := sqltable.CompareOptions{Topic: record.Position{Topic: topic, TopicID: l.topicID}, Dir: l.TempDir(), Since: since}
	l.must(l.start().sink.Compare(l.Context(), l, o, &r))
	if got := fmt.Sprint(r.Equal, r.Missing, r.Extra, r.Repeated, len(r.Unchecked)); got != want {
		l.Errorf("got %+v, want %s", r, want)
	}
}

func TestColumnsThatTheJobDoesNotWriteAreNotCompared(t *testing.T) {
	l := newLake(t)
	l.must(l.catalog.Create(`{"properties":{"format-version":"3"},"schema":{"type":"struct","schema-id":0,"fields":[
		{"id":1,"name":"doc","type":"variant","required":false},{"id":2,"name":"n","type":"long","required":false},
		{"id":3,"name":"shop","type":"string","required":false},{"id":4,"name":"id","type":"long","required":false}]}}`))
	l.order(0, "north", 1)
	l.must(l.start().deliver())
	l.addColumns(`{"id":10,"name":"state","type":"string","required":false,"write-default":"new"}`)
	l.order(1, "south", 2)
	l.must(l.start().deliver())
	log := lakeLog{lake: l}
	log.wantCounts("2 0 0 0 0")
	l.records[0][0].Value = []byte(`{"id":7,"shop":"north","n":1}`)
	log.wantCounts("1 1 1 0 0")
}

// The test changes the topic, which the comparison cannot tell from a change of the table.
func TestATableIsComparedWithItsTopic(t *testing.T) {
	l := newLake(t)
	for id := range 6 {
		l.order(id, "north", 1)
	}
	l.order(5, "north", 1)
	l.send(0, "6", `{"id":6}`)
	l.must(l.start().deliver())
	log := lakeLog{lake: l}
	log.wantCounts("8 0 0 0 0")

	l.records[0][0].Value = []byte(`{"id":0,"shop":"south","n":1}`)
	log.wantCounts("7 1 1 0 0")
	l.records[1][3].Value = nil
	log.wantCounts("6 1 1 1 0")

	log.first = 1
	log.wantCounts("5 0 0 0 1")
	log.wantCounts("3 0 0 0 1", 2, 2)
	l.order(7, "north", 1) // its timestamp is long past
	log.wantCounts("3 0 0 0 2", 2, 2)
}
