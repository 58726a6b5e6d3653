// Package redrive defines what a redrive leaves in Kafka. A redrive (weir dlq redrive) writes a
// copy of a dead letter's original record to an input topic, so that the job processes it again.
package redrive

import (
	"fmt"
	"strconv"
	"strings"
)

// Header is the key of the header by which a copy names its original. Its value is an Original.
const Header = "weir.redrive"

// ProgressTopic returns the name of the topic that records what has been redriven for a job.
func ProgressTopic(job string) string { return job + "-weir-redrive" }

// Original is the position of the record that has failed.
type Original struct {
	Topic     string
	Partition int32
	Offset    int64
}

// String returns TOPIC/PARTITION/OFFSET.
func (o Original) String() string { return fmt.Sprintf("%s/%d/%d", o.Topic, o.Partition, o.Offset) }

// Parse reverses Original.String.
func Parse(value string) (o Original, valid bool) {
	topic, numbers, _ := strings.Cut(value, "/")
	first, second, _ := strings.Cut(numbers, "/")
	partition, badPartition := strconv.ParseUint(first, 10, 31)
	offset, badOffset := strconv.ParseUint(second, 10, 63)
	return Original{topic, int32(partition), int64(offset)}, badPartition == nil && badOffset == nil
}
