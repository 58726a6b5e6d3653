package jobstatus

import (
	"strings"
	"testing"
)

func TestTheReadersOfAScannedTableWaitForTheBackfill(t *testing.T) {
	var s Status
	for _, part := range []*Backfill{nil, {KeysLeft: 30}, {KeysLeft: 12}, nil} {
		s.AddOperator(Operator{Operator: "customers.rows", Sources: []string{"customers"}, Backfill: part})
	}
	w := s.waitOf(&Operator{Operator: "tiers", Sources: []string{"customers"}})
	if w.Reason != WaitBackfill || w.Source != "customers" || !strings.Contains(w.Text, "42 keys are left") {
		t.Errorf("a reader waits for %+v", w)
	}
	if w := s.waitOf(&Operator{Operator: "other", Sources: []string{"orders"}}); w.Reason == WaitBackfill {
		t.Errorf("an operator of another source waits for %+v", w)
	}
}
