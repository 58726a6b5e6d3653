package jobstatus

import (
	"strings"
	"testing"
)

func TestAdviceJoinsLateRecordsAndCausesOfDifferentInstances(t *testing.T) {
	s := timedJob(t)
	s.Operators[0].Late, s.Clocks[0].Time.IdleSeconds = 80, 0
	s.Operators = append(s.Operators, Operator{Operator: "hourly.combine", RecordsIn: 20000, RecordsOut: 1000})
	for range 2 {
		s.AddShare(&Status{
			Notices: []Notice{
				{Node: "orders", Cause: "added", Count: 40}, {Node: "orders", Cause: "of_a_later_release", Count: 1},
			},
		})
	}
	advice := Complete(s).Clocks[0].Advice
	if !strings.HasPrefix(advice,
		"80 of 20000 records were late for hourly. 80 records of orders came behind the watermark at which an added") ||
		strings.Contains(advice, "never") || strings.Contains(advice, "disorder") {
		t.Errorf("an added partition: %s", advice)
	}
}
