package cluster

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
)

func TestAViewLeavesOutWhatThePeerHas(t *testing.T) {
	var sender viewSender
	var received viewHistory
	sent := 0
	for i, entries := range []int64{1, 1, 1, 2, 0, 2, 2} {
		want := jobstatus.Status{Attempt: int64(i)}
		if entries > 0 {
			want.States = []jobstatus.OperatorState{{Operator: "per_user", Entries: entries}}
		}
		sender.enqueue = func(m control.Message) {
			got, err := received.decode(m.View)
			if err != nil || !reflect.DeepEqual(got.Status, want) {
				t.Fatalf("view %d: %+v, %v, want %+v", i, got, err, want)
			}
			sent += bytes.Count(m.View, []byte("per_user"))
		}
		sender.send(newViewEncoder(viewWhole, want))
	}
	if sent != 3 {
		t.Errorf("the states were sent %d times, want 3", sent)
	}
}

func TestAViewThatBuildsOnNothingIsRefused(t *testing.T) {
	for text, previous := range map[string]*jobstatus.Status{`{"unchanged":["graph"]}`: nil, `{"unchanged":["x"]}`: {}} {
		if _, err := (&viewHistory{whole: previous}).decode([]byte(text)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
