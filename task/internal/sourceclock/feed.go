package sourceclock

import "time"

// Feed tells where the records come from.
type Feed uint8

// The feeds.
const (
	// Kafka needs a moment to bring the records of a burst to all their partitions.
	Kafka Feed = iota
	// Simulation is a simulated Kafka, in which the records of a burst reach all their partitions
	// at once.
	Simulation
	// Files take no time to read, so a record with the time of the wall clock is live.
	Files
	// Script has records that come one by one, in an order that no operator may change for a TTL.
	Script
)

// grace returns the time that the records of one burst have to reach all their partitions.
func (f Feed) grace() time.Duration {
	if f == Kafka {
		return time.Second
	}
	return 0
}

// HasKafka reports whether the timestamps of the records tell when they were written.
func (f Feed) HasKafka() bool { return f == Kafka || f == Simulation }
