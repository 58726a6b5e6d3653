package sourceclock

import "github.com/weirstream/weir/record"

// Subtasks tell each other how far they have read through the list record.Leads, which travels with
// each watermark. All subtasks build the list in the same order:
//
//  1. One lead for each group of sources with event time (group.go).
//  2. One for each join that has a watermark of its own for a table (reader.go).
//  3. One for each relay, which delays the watermark of a topic that the job writes (relay.go).
//  4. Two for each backlog group (backlog_group.go).
//
// The field names of a lead fit only the first kind. The other kinds use a lead as three numbers.
// Instances of different releases exchange the list, so no number may change its position.

// packLead returns a lead that carries any three numbers.
func packLead(first, second, third int64) record.Lead {
	return record.Lead{Watermark: first, Slowest: second, Furthest: third}
}

// unpackLead returns the three numbers that a lead carries.
func unpackLead(lead record.Lead) (first, second, third int64) {
	return lead.Watermark, lead.Slowest, lead.Furthest
}
