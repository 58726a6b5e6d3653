package jobstatus

import "fmt"

// KeyRetries describes the events that wait in an operator with the option retry. When an event
// fails there, it waits for its next try, and the later events of its key queue up behind it.
type KeyRetries struct {
	// Keys counts the keys that wait for a retry. Events and Bytes measure their events, both the
	// failed and the queued ones.
	Keys   int64 `json:"keys"`
	Events int64 `json:"events"`
	Bytes  int64 `json:"bytes"`
	// Scheduled counts the retries that were scheduled in the job's current attempt. Exhausted
	// counts the events that have failed their last allowed try.
	Scheduled int64 `json:"scheduled"`
	Exhausted int64 `json:"exhausted"`
	// Full is true if a subtask takes no input, because too many events wait.
	Full bool `json:"full"`
}

// plus returns the sum of two parts, either of which may be nil.
func (r *KeyRetries) plus(other *KeyRetries) *KeyRetries {
	switch {
	case r == nil:
		return other
	case other == nil:
		return r
	}
	return &KeyRetries{
		Keys: r.Keys + other.Keys, Events: r.Events + other.Events, Bytes: r.Bytes + other.Bytes,
		Scheduled: r.Scheduled + other.Scheduled, Exhausted: r.Exhausted + other.Exhausted, Full: r.Full || other.Full,
	}
}

// fullOfRetries finds an operator that has stopped taking input, because too many events wait for a
// retry.
func fullOfRetries(s *Status) *Diagnosis {
	for _, o := range s.Operators {
		if r := o.Retries; r != nil && r.Full {
			return &Diagnosis{
				Level: Blocked,
				Text: fmt.Sprintf("Operator %s takes no input, because too many events wait for a retry (events: %d, keys: %d).",
					o.Operator, r.Events, r.Keys),
				Advice: "weir state shows the keys and the reasons. " +
					"Fix the cause, shorten retry.after, or raise retry.max_waiting.",
			}
		}
	}
	return nil
}

// waitingRetries finds an operator in which events wait for a retry, but which still takes input.
// fullOfRetries reports one that does not.
func waitingRetries(s *Status) *Diagnosis {
	for _, o := range s.Operators {
		r := o.Retries
		if r == nil || r.Keys == 0 || r.Full {
			continue
		}

		text := fmt.Sprintf("Events wait for a retry in operator %s (events: %d, keys: %d).", o.Operator, r.Events, r.Keys)
		if o.Watermark.State != "" { // the operator uses watermarks
			text += " They hold its watermark back."
		}
		return &Diagnosis{Level: Degraded, Text: text, Advice: "weir state shows the keys and the reasons."}
	}
	return nil
}
