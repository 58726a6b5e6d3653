package virtual

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Start is the time at which each test begins.
var Start = time.Date(2026, time.January, 5, 0, 0, 0, 0, time.UTC)

// oneAtATime keeps two tests from sharing a channel or a timer through a sync.Pool. Each belongs to
// the synctest bubble that has created it, and a use outside that bubble crashes the process.
var oneAtATime sync.Mutex

// Test calls test in virtual time, on the network that NetworkOf returns. No job may run on the
// wall clock meanwhile. So in a package with both kinds of test, only those on the wall clock call
// t.Parallel, which makes them start last.
//
// Goroutines that never end do not fail the test. Check them with goleak, which allows exceptions.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	emptyPools()
	defer emptyPools()

	// ended gets a value once the test and its cleanups are over. A panic before that point is a
	// real failure, and must not be recovered.
	ended := make(chan struct{}, 1)
	defer func() {
		if len(ended) > 0 {
			_ = recover() // synctest panics if goroutines remain
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(Start))
		t.Cleanup(func() {
			time.Sleep(5 * time.Minute) // the clock stops with the test, so let the last timeouts expire
			ended <- struct{}{}
		})

		networks.Store(t, newNetwork())
		t.Cleanup(func() { networks.Delete(t) })
		test(t)
	})
}

// emptyPools empties each sync.Pool; see oneAtATime for the reason. An item survives one
// collection, so two are needed.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// Subtest is Test within t.Run. A test in virtual time cannot have subtests itself.
func Subtest(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Test(t, test) })
}

// TestUnlessRace is Test for the tests that the target "make race" runs. Under the race detector,
// it runs test on the wall clock, because each step of the virtual clock synchronizes all
// goroutines, which would hide races.
func TestUnlessRace(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if raceDetector {
		t.Parallel()
		test(t)
		return
	}
	Test(t, test)
}
