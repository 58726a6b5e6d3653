package untidy

import (
	"math/rand/v2"
	"slices"
)

// A feed is a generated input with one kind of untidy clock; feeds.go lists them. This file has
// their building blocks. All times are in minutes. Left and Right are the two input topics.

const (
	// Length is the span of most feeds, which have an event each minute.
	Length = 8 * TTL
	// loadedAt is when a producer loads such a span at once.
	loadedAt = Length + 20

	hour, partitions = 60, 3
	// otherKey is a key that no regular event has.
	otherKey = -1
)

// shape has the randomly chosen parameters of one feed.
type shape struct {
	*rand.Rand
	// keys is the number of busy keys. It is prime, so each key visits all partitions.
	keys int
	// gap is the time between a record of Left and its join partner in Right, or between an event
	// and its copy.
	gap int
	// excess is a delay or the error of a clock, of more than a TTL.
	excess int
	// zone is the distance of a local time from UTC.
	zone int
	// cycle is the time after which a key is used again, of more than three TTLs.
	cycle int
	// moment is the time of a single incident.
	moment int
}

func newShape(random *rand.Rand) *shape {
	return &shape{
		Rand: random, keys: []int{7, 13, 19}[random.IntN(3)], gap: 5 + random.IntN(10), excess: 90 + random.IntN(40),
		zone: (5 + random.IntN(4)) * hour, cycle: 190 + random.IntN(20), moment: 165 + random.IntN(240),
	}
}

// each returns one record for each minute from 0 to minutes-1.
func each(minutes int, record func(at int) Record) (records []Record) {
	for at := range minutes {
		records = append(records, record(at))
	}
	return records
}

// cycling has an event each minute. The keys and the partitions take turns.
func cycling(keys, partitionCount int) []Record {
	return each(Length, func(at int) Record { return event(at, at%keys, at%partitionCount) })
}

// busy has a few keys, each of which returns well within the TTL.
func (s *shape) busy() []Record { return cycling(s.keys, partitions) }

// distinct has a new key in each event.
func distinct() []Record { return cycling(Length, partitions) }

// changed returns a copy of records with change applied to each.
func changed(records []Record, change func(Record) Record) []Record {
	return each(len(records), func(i int) Record { return change(records[i]) })
}

// withCopies sends each record a second time.
func (s *shape) withCopies(records []Record) []Record {
	return slices.Concat(records, changed(records, func(r Record) Record { return r.sentAt(r.Sent + s.gap) }))
}

// partners returns a join partner in Right for each record of Left: it has the same key, and
// happens gap minutes later.
func (s *shape) partners(lefts []Record) []Record {
	return changed(lefts, func(r Record) Record { return event(r.Happened+s.gap, r.Key, r.Partition).in(Right) })
}

func (s *shape) pairs(lefts []Record) []Record { return slices.Concat(lefts, s.partners(lefts)) }

func (s *shape) shuffled(records []Record) []Record {
	s.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	return records
}

// inRuns returns the records in the order in which an upstream job would write them, if it copied a
// backlog by reading one partition after another. Each record is assigned to a random partition of
// that backlog.
func (s *shape) inRuns(records []Record) []Record {
	var runs [partitions][]Record
	for _, r := range records {
		i := s.IntN(partitions)
		runs[i] = append(runs[i], r)
	}
	return slices.Concat(runs[:]...)
}

// loaded sends r as a part of a bulk load, so its Kafka timestamp is the time of the load. replayed
// does the same, but gives it the time in its column as the Kafka timestamp.
func loaded(r Record) Record   { return r.sentAt(loadedAt) }
func replayed(r Record) Record { return loaded(r).stamped() }

// paused imitates a producer that stops sending for three TTLs, from the minute s.cycle on. It
// sends the records of that time when the pause ends.
func (s *shape) paused(r Record) Record {
	if end := s.cycle + 3*TTL; r.Sent > s.cycle && r.Sent < end {
		return r.sentAt(end)
	}
	return r
}

// lagging gives partition 0 events that have happened long before they are sent.
func (s *shape) lagging(r Record) Record {
	if r.Partition > 0 {
		return r
	}
	return event(r.Happened-s.excess, r.Key, 0).sentAt(r.Sent)
}

// leaping puts the column forward by an hour, from the minute s.moment on.
func (s *shape) leaping(records []Record) []Record {
	return changed(records, func(r Record) Record {
		if r.Happened < s.moment {
			return r
		}
		return r.offBy(hour)
	})
}

// behindUTC gives the column a local time west of UTC.
func (s *shape) behindUTC(r Record) Record { return r.offBy(-s.zone) }

// firstBehindUTC gives only partition 0 local times.
func (s *shape) firstBehindUTC(r Record) Record {
	if r.Partition > 0 {
		return r
	}
	return s.behindUTC(r)
}
