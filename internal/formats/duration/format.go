package duration

import (
	"fmt"
	"log/slog"
	"regexp"
	"time"
)

const day = 24 * time.Hour

// Format returns d for a message, with days and without zero terms: 36500d, 1h30m, 1.5s. Parse reads
// the result. Texts that checkpoints store use d.String instead, because they must stay equal to the
// texts that are stored already.
func Format(d time.Duration) string {
	if d.Abs() < time.Minute {
		return d.String()
	}

	text, rest := "", d.Abs()
	if d < 0 {
		text = "-"
	}
	for i, unit := range []time.Duration{day, time.Hour, time.Minute} {
		if rest >= unit {
			text += fmt.Sprintf("%d%c", int64(rest/unit), "dhm"[i])
			rest %= unit
		}
	}
	if rest > 0 {
		text += rest.String()
	}
	return text
}

// quotedOrLong matches a quoted text, or what time.Duration.String makes of a minute or more.
var quotedOrLong = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\B'[^']*'|\b(\d+h)?\d+m[\d.]+s\b`)

// Shorten prepares a text from a stored plan for display. Such a text has durations as Go prints
// them, such as 24h0m0s, and must be stored like that because checkpoints and revisions compare it.
// Shorten rewrites each duration outside quotes with Format, here to 1d.
func Shorten(stored string) string {
	return quotedOrLong.ReplaceAllStringFunc(stored, func(part string) string {
		d, err := time.ParseDuration(part)
		if err != nil {
			return part
		}
		return Format(d)
	})
}

// FormatAttr is the ReplaceAttr of a slog.TextHandler that applies Format.
func FormatAttr(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() != slog.KindDuration {
		return a
	}
	return slog.String(a.Key, Format(a.Value.Duration()))
}
