package failure_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/task"
)

func TestTheErrorOfAnotherInstanceIsRedacted(t *testing.T) {
	fault := failure.ToFault("weir-1", &task.RecordError{
		Source: "in", Topic: "cards", Offset: 7, Cause: errors.New("HUSH"),
	})
	if at := fault.Record; at.Source != "in" || at.Topic != "cards" || at.Offset != 7 {
		t.Errorf("the position of the record is %+v", at)
	}
	err := fmt.Errorf("attempt 1: %w", &failure.RemoteError{Fault: fault})
	if got := redact.Error(err); !strings.Contains(got, "instance weir-1: the record at offset 7 of cards-0") ||
		strings.Contains(got, "HUSH") || !strings.Contains(err.Error(), "HUSH") {
		t.Errorf("%v is redacted to %s", err, got)
	}
}
