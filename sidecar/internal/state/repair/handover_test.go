package repair

import (
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

func TestAClusterPausesOnlyAtItsHandover(t *testing.T) {
	request := &checkpoint.Rebuild{
		ID: "rebuild-a", Revision: "new", Expires: time.Now().Add(time.Hour), Pause: true, AtHandover: true,
	}
	former := Orders{Request: request, Revision: "old"}
	if former.EndsAttempt(nil) || former.Next(nil) != nil || !former.OwesPause(nil) {
		t.Fatal("the former pipeline must run on during the roll")
	}

	former.HandsOver = true
	pause := former.Next(nil)
	if !pause.In(checkpoint.Pausing) || former.EndsAttempt(pause) || !former.OwesPause(pause) {
		t.Fatalf("the handover must wait for the pause %+v", pause)
	}
	pause.Done = true
	if !former.EndsAttempt(pause) || former.OwesPause(pause) {
		t.Fatal("the handover must follow the pause")
	}

	if deployed := (Orders{Request: request, Revision: "new"}); !deployed.Next(nil).In(checkpoint.Pausing) {
		t.Fatal("a job that has the new pipeline already gets no handover, and must pause at once")
	}
}
