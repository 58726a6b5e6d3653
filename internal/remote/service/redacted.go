package service

import (
	"fmt"
	"net/http"

	"github.com/weirstream/weir/internal/report/redact"
)

// Redacted implements redact.Redacter. A service may echo an event in any part of a response, so
// only the status and the errors from before a response stay visible.
func (e *Error) Redacted() string {
	switch {
	case e.Status != 0:
		_, hint := classifyStatus(e.Status)
		return fmt.Sprintf("status %d %s%s: %s", e.Status, http.StatusText(e.Status), hint, redact.Mark)
	// This is an invalid reply or a broken connection, whose text may quote what the service sent.
	case e.Kind == Failed && !e.TimedOut:
		return "calls fail: " + redact.Error(redact.Wrap(e.Cause))
	}
	return redact.Error(e.Cause)
}
