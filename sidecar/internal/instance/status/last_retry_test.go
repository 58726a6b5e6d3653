package status

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/redact"
)

func TestTheLastRetryQuotesNoRecord(t *testing.T) {
	tracker := NewTracker(slog.New(slog.DiscardHandler))
	tracker.NoteRetry(fmt.Errorf("broker 1: %w", redact.Wrap(errors.New("CARD-4242"))))

	var s jobstatus.Status
	tracker.retries.Fill(&s)
	if got, want := s.LastRetry.Error, "broker 1: "+redact.Mark; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
