package service

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
)

const (
	null = "null"
	// lastEvent is a placeholder in Result.Of, the index of the event that a result belongs to. If
	// the reply states no index, Outcome.complete replaces it by that of the last handled event.
	lastEvent = -1
	// maxKeptItems is the length of the longest list that is kept for another call.
	maxKeptItems = 1 << 15
	// maxKeptNames and maxKeptNameBytes limit the cache of branch and timer names.
	maxKeptNames, maxKeptNameBytes = 256, 128
)

var (
	errReplyTooLarge = fmt.Errorf("the reply is larger than %d MiB; emit less, or lower batch", MaxReplyBytes>>20)
	errTooManyItems  = fmt.Errorf("the reply has more than %d results, headers, timers and rejections; emit less, "+
		"or lower batch", MaxReplyItems)
)

// replyMemory holds what the outcomes of a Reply point to. Both decoders fill it. If a list grows,
// the outcomes that are complete keep pointing to the former array.
type replyMemory struct {
	// body is the reply as it was received. Most decoded strings point into it. text holds those
	// that cannot, because decoding has changed their bytes.
	body, text []byte
	results    []Result
	headers    []record.Header
	timers     []Timer
	rejections []Rejection
	// names caches the names of branches and timers, which repeat from reply to reply.
	names map[string]string
	// protobuf and partial are true if the reply has "accept":"protobuf" and "partial":true. They
	// say that the service takes calls in Protobuf, and that it may handle only the first events of
	// an entry (Client.Partial). They count only in the reply to a probe.
	protobuf, partial bool
}

// read reads a body of the given length, or of an unknown one if that is negative.
func (r *Reply) read(from io.Reader, length int64) ([]byte, error) {
	if length > MaxReplyBytes {
		return nil, errReplyTooLarge
	}
	// The further byte lets the last Read report the end without growing the buffer.
	body := slices.Grow(emptied(r.memory.body, maxKeptBytes), max(int(length)+1, 512))
	for {
		n, err := from.Read(body[len(body):min(cap(body), MaxReplyBytes+1)])
		body = body[:len(body)+n]
		switch {
		case len(body) > MaxReplyBytes:
			return nil, errReplyTooLarge
		case errors.Is(err, io.EOF):
			r.memory.body = body
			return body, nil
		case err != nil:
			return nil, err
		case len(body) == cap(body):
			body = slices.Grow(body, min(len(body), MaxReplyBytes+1-len(body)))
		}
	}
}

// emptied returns list without elements, or nil if its capacity is above limit.
func emptied[T any](list []T, limit int) []T {
	if cap(list) > limit {
		return nil
	}
	return list[:0]
}

// since returns the elements that were appended to list after it had start of them, or nil.
func since[T any](list []T, start int) []T {
	if len(list) == start {
		return nil
	}
	return slices.Clip(list[start:])
}

func (r *Reply) reset() {
	r.Outcomes = r.Outcomes[:0]
	m := &r.memory
	m.text = emptied(m.text, maxKeptBytes)
	m.results, m.headers = emptied(m.results, maxKeptItems), emptied(m.headers, maxKeptItems)
	m.timers, m.rejections = emptied(m.timers, maxKeptItems), emptied(m.rejections, maxKeptItems)
	m.protobuf, m.partial = false, false
}

// addItem appends to one of the lists of m, within MaxReplyItems.
func addItem[T any](m *replyMemory, list *[]T, item T) error {
	if len(m.results)+len(m.headers)+len(m.timers)+len(m.rejections) >= MaxReplyItems {
		return errTooManyItems
	}
	*list = append(*list, item)
	return nil
}

// name returns text as a string, without an allocation if it was seen recently.
func (m *replyMemory) name(text []byte) string {
	if name, ok := m.names[string(text)]; ok {
		return name
	}
	name := string(text)
	if m.names == nil || len(m.names) == maxKeptNames {
		m.names = make(map[string]string)
	}
	if len(name) <= maxKeptNameBytes {
		m.names[name] = name
	}
	return name
}

func rejectionText(text []byte) string { return clip.Middle(string(text), MaxRejectionBytes) }

// valueOrTombstone returns nil for the JSON null.
func valueOrTombstone(value []byte) []byte {
	if string(value) == null {
		return nil
	}
	return value
}

// addOutcome decodes the outcome for the next entry of the call, and validates it.
func (r *Reply) addOutcome(call *Call, decode func(*Outcome) error) error {
	i, m := len(r.Outcomes), &r.memory
	if i == len(call.Entries) {
		return fmt.Errorf("is one entry too many, expected %d: one for each key of the call", i)
	}
	results, timers, rejections := len(m.results), len(m.timers), len(m.rejections)
	r.Outcomes = append(r.Outcomes, Outcome{})
	o := &r.Outcomes[i]
	if err := decode(o); err != nil {
		return err
	}
	o.Results, o.Timers, o.Rejections = since(m.results, results), since(m.timers, timers), since(m.rejections, rejections)
	return o.complete(len(call.Entries[i].Events))
}

// checkCount returns an error unless the reply has an outcome for each entry of the call.
func (r *Reply) checkCount(call *Call) error {
	if len(r.Outcomes) == len(call.Entries) {
		return nil
	}
	return at("keys", fmt.Errorf("has %d entries, expected %d: one for each key of the call, in the same order",
		len(r.Outcomes), len(call.Entries)))
}

// complete validates o, and fills in its defaults. events is the number of events in the entry that
// o answers.
func (o *Outcome) complete(events int) error {
	if o.Handled > events {
		return at("handled", fmt.Errorf("is %d, expected 1 to %d, the number of events in the entry", o.Handled, events))
	}
	if err := o.checkRetry(events); err != nil {
		return at("retry", at("of", err))
	}
	handled := o.Covered(events)
	for i := range o.Results {
		result := &o.Results[i]
		if result.Of == lastEvent {
			result.Of = max(handled-1, 0)
		}
		if result.Of >= handled {
			return at("emit", atIndex(i, notHandled(result.Of, handled)))
		}
		if j := duplicate(result.Headers, headerKey); j >= 0 {
			return at("emit", atIndex(i, at("headers", twice(string(result.Headers[j].Key)))))
		}
	}
	if i := duplicate(o.Timers, func(t *Timer) string { return t.Name }); i >= 0 {
		return at("timers", twice(o.Timers[i].Name))
	}
	return at("reject", sortRejections(o.Rejections, handled))
}

// checkRetry validates the index of a postponed event. Exactly the events before that one count as
// handled, so Handled must agree with it.
func (o *Outcome) checkRetry(events int) error {
	switch r := o.Retry; {
	case r == nil:
	case r.Of >= events:
		return fmt.Errorf("is %d, expected 0 to %d, the index of an event of the entry", r.Of, events-1)
	case o.Handled != 0 && o.Handled != r.Of:
		return fmt.Errorf("is %d, expected %d, the index of the first event that is not handled", r.Of, o.Handled)
	case r.Of == 0 && len(o.Results)+len(o.Timers)+len(o.Rejections) > 0:
		return errors.New("is 0, so no event is handled; expected no emit, timers or reject")
	}
	return nil
}

// sortRejections sorts list by event. It returns an error if a rejection names an event that is not
// among the handled ones, or if two name the same event.
func sortRejections(list []Rejection, handled int) error {
	for i, r := range list {
		if r.Of >= handled {
			return atIndex(i, notHandled(r.Of, handled))
		}
	}
	slices.SortFunc(list, func(a, b Rejection) int { return cmp.Compare(a.Of, b.Of) })
	for i := 1; i < len(list); i++ {
		if list[i].Of == list[i-1].Of {
			return fmt.Errorf("names event %d twice, expected once", list[i].Of)
		}
	}
	return nil
}

func notHandled(of, handled int) error {
	return at("of", fmt.Errorf("is %d, expected 0 to %d, the index of a handled event of the entry", of, handled-1))
}

// headerKey returns a view of the name, which must not outlive the header.
func headerKey(h *record.Header) string { return unsafe.String(unsafe.SliceData(h.Key), len(h.Key)) }

// duplicate returns the index of the first element that repeats a name, or -1.
func duplicate[T any](list []T, name func(*T) string) int {
	// A short list is compared in pairs, which needs no map.
	const short = 16
	if len(list) > short {
		seen := make(map[string]bool)
		for i := range list {
			if seen[name(&list[i])] {
				return i
			}
			seen[name(&list[i])] = true
		}
		return -1
	}
	for i := 1; i < len(list); i++ {
		for j := range i {
			if name(&list[i]) == name(&list[j]) {
				return i
			}
		}
	}
	return -1
}
