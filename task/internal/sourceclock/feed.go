package sourceclock

import "time"

// Feed tells where the records come from.
type Feed uint8

// The feeds.
const (
	// Kafka is a real cluster. Records that a producer writes together, a burst, reach their
	// partitions at slightly different moments.
	Kafka Feed = iota
	// Simulation is a simulated Kafka, in which the records of a burst reach all their partitions
	// at once.
	Simulation
	// Files is the finite input of an offline run. Reading it counts as taking no time, so its
	// partitions never report a backlog in their fronts.
	Files
	// Script is the input of an offline run whose records come one by one, in a given order. Its
	// fronts let every record pass at once, so that no step with a TTL changes that order.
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
