package cluster

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
)

// statusLink connects a coordinator's viewSender to a follower's jobView.
type statusLink struct {
	sender viewSender
	view   jobView
	// sent has all that the coordinator has sent.
	sent []byte
	// silent is true while the coordinator answers no request.
	silent bool
}

func newStatusLink(t *testing.T) *statusLink {
	l := new(statusLink)
	l.sender.enqueue = func(m control.Message) {
		l.sent = append(l.sent, m.View...)
		if _, err := l.view.receive(m.View); err != nil {
			t.Error(err)
		}
	}
	l.view.enqueue = func(m control.Message) {
		if view, err := new(viewHistory).decode(m.View); err != nil || view.Kind != viewRequest {
			t.Errorf("the follower has sent %s: %v", m.View, err)
		}
		if !l.silent {
			go l.sender.reply()
		}
	}
	return l
}

// tick shares a status that has counted the given number of records. The coordinator's clock is off by skew.
func (l *statusLink) tick(records int64, since time.Time, skew time.Duration) {
	job := jobstatus.Status{
		Time: time.Now().Add(skew), Members: []jobstatus.Member{{Instance: "a-member", Since: since.Add(skew)}},
		State:   jobstatus.Running,
		Sources: []jobstatus.SourcePartition{{Source: "a-source", Records: records}},
	}
	l.sender.share(newViewEncoder(viewWhole, job), newViewEncoder(viewBrief, job.Brief()))
}

func TestTheWholeStatusIsSentOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newStatusLink(t)
		for records := range int64(10) {
			l.tick(records, time.Time{}, 0)
			for range 3 * (records % 5 / 4) { // three readers after each fifth tick
				if got := l.view.whole().Sources; len(got) != 1 || got[0].Records != records {
					t.Errorf("%+v, want %d records", got, records)
				}
			}
		}
		if sent := bytes.Count(l.sent, []byte("a-source")); sent != 2 {
			t.Errorf("the sources were sent %d times, want 2", sent)
		}
	})
}

func TestUnchangedMembersKeepTheirTimesUnderClockSkew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, since := newStatusLink(t), time.Now()
		for range 3 {
			time.Sleep(statusInterval)
			l.tick(0, since, time.Hour)
			if got := l.view.latest().Members[0].Since; !got.Equal(since) {
				t.Errorf("the member has joined at %v, want %v", got, since)
			}
		}
		if sent := bytes.Count(l.sent, []byte("a-member")); sent != 1 {
			t.Errorf("the members were sent %d times", sent)
		}
	})
}

func TestASilentCoordinatorDelaysTheStatusOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newStatusLink(t), time.Now()
		l.silent = true
		l.tick(7, began, 0)
		for range 3 {
			if s := l.view.whole(); len(s.Members) != 1 || s.Reason != unrepliedReason {
				t.Errorf("without a reply, the status is %+v", s)
			}
		}
		if waited := time.Since(began); waited != replyWithin {
			t.Errorf("three readers have waited for %v", waited)
		}

		l.sender.reply()
		if s := l.view.whole(); len(s.Sources) != 1 || s.State != jobstatus.Running {
			t.Errorf("after a late reply, the status is %+v", s)
		}
	})
}

// A brief lacks most causes of a bad verdict, and one good verdict silences WeirJobUnhealthy.
func TestASilentCoordinatorGivesNoGoodVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newStatusLink(t)
		l.silent = true
		job := jobstatus.Status{Time: time.Now(), State: jobstatus.Running, Damage: []jobstatus.Damage{{Text: "lost"}}}
		job.Checkpoints.Committed = &jobstatus.Committed{Time: job.Time}
		l.sender.share(newViewEncoder(viewWhole, job), newViewEncoder(viewBrief, job.Brief()))

		if v := jobstatus.Complete(*l.view.whole()).Verdict; v.Kind != jobstatus.VerdictNotRunning {
			t.Errorf("the verdict is %+v", v)
		}
	})
}
