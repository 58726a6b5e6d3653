package cli

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/tool/instance"
)

// step matches a request to kfake. Steps run on kfake's goroutine.
type step func(kmsg.Request) bool

// reorder delays the first request that matches late until a request matches early. It then delays
// the requests that match early until a request matches resume. The returned channel is closed when
// the first request is delayed.
func (r *rig) reorder(late, early, resume step) <-chan struct{} {
	delayed, overtaken, resumed := make(chan struct{}), make(chan struct{}), make(chan struct{})
	sleepUntil := func(done <-chan struct{}) {
		r.fake.SleepControl(func() {
			select {
			case <-done:
			case <-r.t.Context().Done():
			}
		})
	}
	const before, delaying, waking, passed, over = 0, 1, 2, 3, 4
	phase := before
	r.fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fake.KeepControl()
		switch {
		case phase == before && late(req):
			phase = delaying
			close(delayed)
			sleepUntil(overtaken)
			phase = passed
		case phase != before && phase != over && early(req):
			if phase == delaying {
				phase = waking
				close(overtaken)
			}
			sleepUntil(resumed)
		case phase == passed && resume(req):
			phase = over
			close(resumed)
		}
		return nil, nil, false
	})
	return delayed
}

// takeOverWhile starts a second instance with --take-over while a request of the first is delayed
// (see reorder). The first instance must end without another attempt, and the second must go on.
func (r *rig) takeOverWhile(late, early, resume step) {
	r.t.Helper()
	// If the first instance fences the second, this pause keeps the second away for longer than the
	// first watches after a plain takeover (4 s at most).
	slowRestart := []string{"version: 1", "version: 1\nrestart: {min_pause: 3s}"}
	r.start("run", r.elsewhere("first", slowRestart...))
	r.running()
	first, firstLog := r.instance, r.log
	delayed := r.reorder(late, early, resume)
	r.produce(100)
	select {
	case <-delayed:
	case <-time.After(time.Minute):
		r.t.Fatalf("the first instance has not sent the request:\n%s", r.logged())
	}
	r.start("run", r.elsewhere("second", slowRestart...), "--take-over")
	second, secondLog := r.instance, r.log
	r.instance, r.log = first, firstLog
	if r.ended(20*time.Second) != exitDecide || strings.Contains(r.logged(), "the attempt failed; restarting") {
		r.t.Fatalf("the first instance did not give way:\n%s", r.logged())
	}
	r.instance, r.log = second, secondLog
	r.running()
	r.awaitCopies()
	if err := second.Stop(20 * time.Second); err != nil {
		r.t.Error(err)
	}
}

// describes matches DescribeTransactions for a transactional ID.
func describes(id string) step {
	return func(req kmsg.Request) bool {
		d, ok := req.(*kmsg.DescribeTransactionsRequest)
		return ok && d.TransactionalIDs[0] == id
	}
}

// TestALateInitProducerIDDoesNotUndoATakeover delays the InitProducerId that follows a commit until
// the successor has fenced all IDs. The request then fences the successor on one ID. The first
// instance is paused until the successor's attempt has failed, so it finds no activity at first.
func TestALateInitProducerIDDoesNotUndoATakeover(t *testing.T) {
	r := newRig(t)
	var (
		id     string
		first  *instance.Instance
		opened bool
	)
	signalFirst := func(s syscall.Signal) {
		if err := first.Signal(s); err != nil {
			t.Error(err)
		}
	}
	nextEpoch := func(req kmsg.Request) bool {
		init, ok := req.(*kmsg.InitProducerIDRequest)
		if !ok || init.ProducerID < 0 || init.TransactionalID == nil {
			return false
		}
		id, first = *init.TransactionalID, r.instance
		signalFirst(syscall.SIGSTOP)
		return true
	}
	opens := func(req kmsg.Request) bool {
		add, ok := req.(*kmsg.AddPartitionsToTxnRequest)
		ok = ok && add.TransactionalID == id
		opened = opened || ok
		return ok
	}
	r.fake.ControlKey(int16(kmsg.DescribeTransactions), func(kmsg.Request) (kmsg.Response, error, bool) {
		if opened { // the successor asks who has fenced it
			r.fake.DropControl()
			signalFirst(syscall.SIGCONT)
		}
		return nil, nil, false
	})
	r.takeOverWhile(nextEpoch, opens, func(kmsg.Request) bool { return true })
}

// TestATakeoverIsNoticedBeforeItsFence lets the successor commit the prepared checkpoint. The first
// instance gets INVALID_TXN_STATE for its commit record while all epochs are still its own.
func TestATakeoverIsNoticedBeforeItsFence(t *testing.T) {
	r := newRig(t)
	commitRecord := func(req kmsg.Request) bool {
		p, ok := req.(*kmsg.ProduceRequest)
		return ok && strings.HasSuffix(p.Topics[0].Topic, "-ledger")
	}
	fences := func(req kmsg.Request) bool {
		init, ok := req.(*kmsg.InitProducerIDRequest)
		return ok && init.ProducerID < 0 && init.TransactionalID != nil && *init.TransactionalID != r.job+"-pulse"
	}
	r.takeOverWhile(commitRecord, fences, describes(r.job+"-2")) // the last of three IDs
}
