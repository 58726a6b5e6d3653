package redact_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/redact"
)

func TestError(t *testing.T) {
	card, name := redact.Wrap(errors.New(`card "4242"`)), redact.Wrap(errors.New("ann"))
	for want, err := range map[string]error{
		"read: EOF":            fmt.Errorf("read: %w", io.EOF),
		"operator a: #; retry": fmt.Errorf("operator a: %w; retry", card),
		"EOF\n#\nb: #\n#":      errors.Join(io.EOF, card, fmt.Errorf("b: %w", name), card),
		"#":                    clippedError{card},
		"function: #":          fmt.Errorf("function: %w", redact.Wrap(fmt.Errorf("for ann: %w", card))),
	} {
		if got := strings.ReplaceAll(redact.Error(err), redact.Mark, "#"); got != want {
			t.Errorf("%q: got %q, want %q", err, got, want)
		}
	}
	if !errors.Is(redact.Wrap(io.EOF), io.EOF) || redact.Wrap(nil) != nil {
		t.Error("Wrap changes the class of an error")
	}
}

// clippedError shows only a part of its cause.
type clippedError struct{ error }

func (c clippedError) Error() string { return "cut: " + c.error.Error()[:8] }
func (c clippedError) Unwrap() error { return c.error }
