package dag

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/topology/internal/destinations"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
)

// A sink always writes to Kafka first. With a destination, such as a PostgreSQL table or an HTTP
// service, the job reads the committed topic back and copies it there. This file registers the
// kinds of destination, and finds the sinks that have one.

// WithDestinations returns a registry that also has the given destinations.
func (r *Registry) WithDestinations(kinds ...custom.Kind) (*Registry, error) {
	var with Registry
	if r != nil {
		with = *r
	}
	for _, k := range kinds {
		switch {
		case !BranchName.MatchString(k.Name):
			return nil, fmt.Errorf("%q is not a valid name, expected letters, digits, underscore and dash, "+
				"not starting with a digit", k.Name)
		case k.Open == nil:
			return nil, fmt.Errorf("the destination %s is nil", k.Name)
		case slices.ContainsFunc(with.destinations, func(other custom.Kind) bool { return other.Name == k.Name }):
			return nil, fmt.Errorf("the destination %s is registered twice", k.Name)
		}
		with.destinations = append(slices.Clip(with.destinations), k)
	}
	return &with, nil
}

// Destinations returns the destinations that a Go program has added. r may be nil.
func (r *Registry) Destinations() []custom.Kind {
	if r == nil {
		return nil
	}
	return r.destinations
}

// ReadingBack returns the sinks that read their topic back for a destination. No two of
// them have the same topic.
func (g *Graph) ReadingBack() (sinks []*SinkNode) {
	for i := range g.Sinks {
		s := &g.Sinks[i]
		if s.Destination != nil {
			sinks = append(sinks, s)
		}
	}
	return sinks
}

// DestinationKinds returns the built-in destinations. r may be nil.
func (r *Registry) DestinationKinds() []kind.Kind {
	if r == nil {
		return destinations.BuiltIn()
	}
	return append(destinations.BuiltIn(), r.kinds...)
}

// RegistryWithKind returns a registry that treats k as a built-in destination. It is for tests.
func RegistryWithKind(k kind.Kind) *Registry { return &Registry{kinds: []kind.Kind{k}} }

// DescribeDestination identifies the destination of s for checkpoints, without secrets. place is
// the kind of destination, such as "files". For a database, the table's name follows with its case
// folded, as in "postgres totals", so that two sinks which may deliver to the same destination have
// the same place. table is empty except for a database. There it has the exact name of the table,
// followed by the formats of the topic's values and keys.
func DescribeDestination(s *SinkNode) (place, table string) {
	place = s.DestinationKey
	if !WritesDatabase(s) {
		return place, ""
	}
	name := TargetOf(s).Table.Table
	return place + " " + name.Folded().Table, name.String() + " from " + s.FormatName() + "/" + s.Encoding.KeyFormat
}

// Delivers reports whether the records of the topic of s are posted to a service.
func (s *SinkNode) Delivers() bool { return s.DestinationKey == "deliver" }

// TargetOf returns the properties of the destination of s. They are zero if s has none.
func TargetOf(s *SinkNode) destination.Target {
	if s.Destination == nil {
		return destination.Target{}
	}

	target := s.Destination.Describe()
	target.Key = s.DestinationKey
	return target
}

// WritesDatabase reports whether the destination of s is a table of a database.
func WritesDatabase(s *SinkNode) bool { return TargetOf(s).Table != nil }

// DecodesKeys reports whether the destination of s is a database, or has Target.KeyColumns.
func DecodesKeys(s *SinkNode) bool { return WritesDatabase(s) || len(TargetOf(s).KeyColumns) > 0 }
