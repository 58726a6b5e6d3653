package jobstatus

import (
	"strings"
	"testing"
)

func TestTheVerdictHasTheWholeAdviceOfAWarning(t *testing.T) {
	warning := strings.Repeat("The cause is long. ", 15) + "Do this. " + strings.Repeat("That has a price. ", 15)
	if d := firstWarning(&Status{Warnings: []string{warning}}); d.Text != strings.TrimSpace(warning) {
		t.Errorf("got %q", d.Text)
	}
}
