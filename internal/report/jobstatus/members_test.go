package jobstatus

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestTheVerdictNamesAnInstanceBesideOtherWarnings(t *testing.T) {
	for want, s := range map[string]Status{
		"no connection to 1 instance: c": {AbsentMembers: []string{"c"}},
		"has 2 of 3 instances":           {Members: make([]Member, 2), ExpectedMembers: 3},
		"b cannot reach Kafka broker 2":  {Members: []Member{{Instance: "b", Unreachable: []string{"Kafka broker 2"}}}},
		"b is excluded: why":             {Members: []Member{{Instance: "b", LeftOut: "why", Unable: true}}},
	} {
		s.State = Running
		s.Checkpoints.Committed = &Committed{Time: time.Now()}
		s.Warnings = []string{"A topic has one replica"}

		s = Complete(s)
		if s.Verdict.Kind != VerdictWarning || !strings.Contains(fmt.Sprint(s.Verdict), want) {
			t.Errorf("got %v, want %q", s.Verdict, want)
		}
		if err := s.Ready(time.Hour); err != nil {
			t.Errorf("%s: %v", want, err)
		}
	}
}
