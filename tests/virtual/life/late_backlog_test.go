package life

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// countLate covers each backlog of a life.
const countLate = "--count-late=1h"

// lateBacklog writes the orders of a producer that has hung, while others have written to the same
// partitions. The orders are from the given number of seconds, and their windows have closed.
var lateBacklog = incident{
	usage:   "backlog= seconds= [seed=]",
	menu:    []string{"hang backlog={1..40} seconds={1..90} seed={1..999}\nverify ROLL"},
	perform: (*life).hang,
}

func (l *life) hang(o operation) {
	s := l.services
	s.orderInEachPartition()
	l.settle()
	// The clock has gone on since those orders, so only the watermark tells which windows have closed.
	closed := s.history.watermark().UTC().Add(-windowSize)
	for range o.numbers["backlog"] {
		c := s.stamp(change{
			input: orders, id: s.anyID(partitions + 4), customer: s.anyID(customerCount),
			country: s.random.IntN(countryCount), amount: s.amount(), late: true,
		})
		c.at = closed.Add(-time.Duration(s.random.IntN(1000*o.numbers["seconds"])) * time.Millisecond)
		must(l.t, l.broker.client.ProduceSync(l.t.Context(), s.encode(c)).FirstErr())
		s.history = append(s.history, c)
	}
	s.orderInEachPartition()
	l.damage.dropsLate = true
	l.settle()
	l.awaitLateDamage()

	// By default, weir verify may say that it has not checked the rows. With the flag, it must count them.
	for _, got := range l.checkVerdicts(countLate, "--accept=timing").Outputs {
		isOther := func(reason string) bool { return !strings.HasPrefix(reason, "the job knows of damage") }
		if got.Name == "windows" && slices.ContainsFunc(got.Unchecked, isOther) && !l.damage.lostInput {
			l.t.Fatalf("weir verify %s has not checked all rows: %+v", countLate, got)
		}
	}
}

// awaitLateDamage requires that the job knows of the orders that its windows have just dropped, unless
// the script asks to drop them.
func (l *life) awaitLateDamage() {
	if !slices.Contains(l.script.names(), "windows") || l.script.hasHandler() {
		return
	}

	isOfWindows := func(d jobstatus.Damage) bool { return d.LateRecords > 0 && slices.Contains(d.Topics, "windows") }
	l.job.await(func() error {
		s, err := l.job.status(l.t.Context(), l.job.instances[0])
		if err == nil && !slices.ContainsFunc(s.Damage, isOfWindows) {
			return errors.New("the late orders are no damage")
		}
		return err
	})
}
