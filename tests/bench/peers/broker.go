package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/base/sleep"
)

// broker is the one Kafka that everything runs against.
type broker struct {
	addr   string
	pid    int
	client *kgo.Client
	// data has a directory for each partition.
	data string
	// guard is a process that stops the broker and deletes its data when guardInput closes. That
	// happens at the latest when this process exits, so a crash leaves no broker behind.
	guard      *exec.Cmd
	guardInput io.Closer
	// partitions maps each topic to its partition count.
	partitions sync.Map
}

// width is the number of partitions of a topic.
func (b *broker) width(topic string) int {
	n, _ := b.partitions.Load(topic)
	return n.(int) // create has stored it
}

// brokerJava has the JVM flags that keep the broker's GC pauses well under 1% of the time.
// Otherwise the pauses would set every system's 99th percentile.
//
// The young generation has a fixed size. On one core a collection exceeds the 20 ms goal of Kafka's
// start script, so G1 would shrink that generation and collect ten times as often. The JVM would
// choose its number of GC threads for all cores, because the broker is pinned to one core only
// after it starts, so that number is set to one. The whole heap is touched at the start, because
// the first use of a page is slow in a virtual machine, which must get it from its host.
const brokerJava = "-Xms" + brokerHeap +
	" -Xmn512m -XX:-UseSerialGC -XX:+UseG1GC -XX:ParallelGCThreads=1 -XX:+AlwaysPreTouch"

// startBroker starts a Kafka with its data below dir.
func startBroker(ctx context.Context, root, dir string) (*broker, error) {
	script := func(name string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, filepath.Join(root, "tests/broker/kafka.sh"), name)
		cmd.Env = append(os.Environ(), "WEIR_BROKER_DIR="+dir, "WEIR_BROKER_NODES=1", "WEIR_BROKER_JAVA="+brokerJava,
			"WEIR_BROKER_HEAP="+brokerHeap, "WEIR_BROKER_JIT=4",
			"WEIR_BROKER_PROPERTIES=log.retention.check.interval.ms=1000\nlog.segment.delete.delay.ms=500")
		cmd.Stderr = os.Stderr
		return cmd
	}
	b := &broker{data: filepath.Join(dir, "1", "data"), guard: script("guard")}
	b.guard.Cancel = func() error { return nil } // it must survive to wipe the broker
	b.guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var err error
	if b.guardInput, err = b.guard.StdinPipe(); err != nil {
		return nil, err
	}
	if err := b.guard.Start(); err != nil {
		return nil, err
	}
	addr, err := script("start").Output()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start Kafka: %w", err), b.close())
	}
	status, err := script("status").Output()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("status of Kafka: %w", err), b.close())
	}
	b.addr = strings.TrimSpace(string(addr))
	// The status line has the number of the node, its state, and then its process ID.
	if b.pid, err = strconv.Atoi(strings.Fields(string(status))[2]); err != nil {
		return nil, errors.Join(fmt.Errorf("process of Kafka: %w", err), b.close())
	}
	b.client, err = kgo.NewClient(kgo.SeedBrokers(b.addr))
	return b, err
}

// brokerHeap is also named in tests/bench/README.md.
const brokerHeap = "1g"

func (b *broker) close() error {
	if b.client != nil {
		b.client.Close()
	}
	return errors.Join(b.guardInput.Close(), b.guard.Wait())
}

// patience is the timeout for the broker's work between two runs.
const patience = time.Minute

// create makes a topic, with settings such as "retention.bytes=1000", and waits until all its partitions answer.
func (b *broker) create(ctx context.Context, topic string, partitions int, settings ...string) error {
	b.partitions.Store(topic, partitions)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, one := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = topic, int32(partitions), 1 //nolint:gosec // some hundreds
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		config.Name, config.Value = name, &value
		one.Configs = append(one.Configs, config)
	}
	req.Topics = append(req.Topics, one)
	resp, err := req.RequestWith(ctx, b.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	for err == nil {
		var ends []int64
		ends, err = b.committed(ctx, topic)
		if err == nil && len(ends) == partitions {
			return nil
		}
		// These errors mean that the broker has not finished creating the partitions.
		if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.LeaderNotAvailable) ||
			errors.Is(err, kerr.NotLeaderForPartition) {
			err = sleep.For(ctx, 20*time.Millisecond)
		}
	}
	return fmt.Errorf("create topic %s: %w", topic, err)
}

// remove deletes all topics whose names begin with prefix, and waits until their files are gone.
// The next run may need the disk space, and must not be charged for the deletion.
func (b *broker) remove(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, b.client)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	for _, t := range all.Topics {
		if strings.HasPrefix(*t.Topic, prefix) {
			one := kmsg.NewDeleteTopicsRequestTopic()
			one.Topic = t.Topic
			req.Topics, req.TopicNames = append(req.Topics, one), append(req.TopicNames, *t.Topic)
		}
	}
	if len(req.Topics) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, b.client)
	if err != nil {
		return fmt.Errorf("delete topics %s*: %w", prefix, err)
	}
	for _, t := range resp.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	for err == nil {
		var left []string
		left, err = filepath.Glob(filepath.Join(b.data, prefix+"*"))
		if len(left) == 0 && err == nil {
			return nil
		}
		err = errors.Join(err, sleep.For(ctx, 50*time.Millisecond))
	}
	return fmt.Errorf("delete topics %s*: %w", prefix, err)
}

// committed returns the last stable offset of each partition of a topic.
func (b *broker) committed(ctx context.Context, topic string) ([]int64, error) {
	req, one := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopic()
	// The replica -1 is a consumer, and level 1 is read_committed. The timestamp -1 asks for the
	// end.
	req.ReplicaID, req.IsolationLevel, one.Topic = -1, 1, topic
	ends := make([]int64, b.width(topic))
	for p := range ends {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition, part.Timestamp = int32(p), -1 //nolint:gosec // a partition
		one.Partitions = append(one.Partitions, part)
	}
	req.Topics = append(req.Topics, one)
	resp, err := req.RequestWith(ctx, b.client)
	if err != nil {
		return nil, fmt.Errorf("offsets of %s: %w", topic, err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("offset of %s-%d: %w", topic, p.Partition, err)
			}
			ends[p.Partition] = p.Offset
		}
	}
	return ends, nil
}
