package jobstatus

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/report/redact"
)

// Describe returns the text of err for Reason, or for the Error of an Outage or a Delivery. It
// records the form that clients without authorization see.
func (s *Status) Describe(err error) string {
	text := err.Error()
	s.AddRedaction(text, redact.Error(err))
	return text
}

// AddRedaction records what clients without authorization see in place of text, which is the whole
// of Reason, of a warning, or of the Error of a Failure, an Outage or a Delivery.
func (s *Status) AddRedaction(text, redacted string) {
	if s.Redactions == nil {
		s.Redactions = map[string]string{}
	}
	s.Redactions[text] = redacted
}

// addRedactions adds the redactions of another status. It makes a new map, because other copies of
// s may share the old one.
func (s *Status) addRedactions(more map[string]string) {
	if len(more) > 0 {
		all := maps.Clone(more)
		maps.Copy(all, s.Redactions)
		s.Redactions = all
	}
}

// Redact replaces the texts that may quote records. It changes no memory that s shares.
func (s *Status) Redact() {
	own := func(text string) string { return cmp.Or(s.Redactions[text], text) }
	// The error of a service may quote a record, so one without a redaction is hidden completely.
	ofService := func(text string) string { return cmp.Or(s.Redactions[text], redact.Mark) }
	s.Reason = own(s.Reason)
	s.Warnings, s.Failures = slices.Clone(s.Warnings), slices.Clone(s.Failures)
	s.Deliveries, s.Services = slices.Clone(s.Deliveries), slices.Clone(s.Services)
	s.PastWarnings = slices.Clone(s.PastWarnings)
	for _, texts := range [][]string{s.Warnings, s.PastWarnings} {
		for i := range texts {
			texts[i] = own(texts[i])
		}
	}
	for i := range s.Failures {
		s.Failures[i].Error = own(s.Failures[i].Error)
	}
	for i := range s.Deliveries {
		if d := &s.Deliveries[i]; d.Error != "" {
			d.Error = ofService(d.Error)
		}
	}
	for i := range s.Services {
		outages := slices.Clone(s.Services[i].Outages)
		for j := range outages {
			outages[j].Error = ofService(outages[j].Error)
		}
		s.Services[i].Outages = outages
	}
}
