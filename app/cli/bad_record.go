package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// This file suggests the weir tail command that shows the input record at which a job has failed.

// withTailCommand adds to err the command that shows the input record for which a job has stopped.
// The record may have failed on this instance or on another one. An error that names no record in
// Kafka is returned unchanged.
func withTailCommand(err error, cmd *cobra.Command, file string, c *config.Config) error {
	var at control.FailedRecord
	if bad, ok := errors.AsType[*task.RecordError](err); ok {
		at = control.FailedRecord{Source: bad.Source, Topic: bad.Topic, Partition: bad.Partition, Offset: bad.Offset}
	} else if remote, ok := errors.AsType[*sidecar.RemoteError](err); ok {
		at = remote.Fault.Record
	}
	if at.Topic == "" || at.Partition < 0 || at.Offset < 0 {
		return err
	}

	// weir tail takes SOURCE, SOURCE/TOPIC or TOPIC. Each can be ambiguous: a sink may have the
	// name of the source, and another source may have the name of the topic. So use the first one
	// that weir tail would resolve to the record's topic.
	for _, name := range []string{at.Source, subscription.Name(at.Source, at.Topic), at.Topic} {
		if stream, _ := tail.Named(&c.Spec, c.Graph, name); stream.Values.Topic == at.Topic {
			return fmt.Errorf("%w\nweir: to see the record: %s", err, tailLine(cmd, at.Partition, at.Offset, file, name))
		}
	}
	return err
}

// tailLine returns the weir tail command line that shows one record. It repeats the setting flags
// and the --schema-registry that cmd was given, so that weir tail connects to the same servers.
func tailLine(cmd *cobra.Command, partition int32, offset int64, arguments ...string) string {
	flags := append([]string{fmt.Sprint("--partition=", partition), fmt.Sprint("--offset=", offset)}, given(cmd)...)
	if f := cmd.Flags().Lookup("schema-registry"); f != nil && f.Changed {
		flags = append(flags, "--schema-registry="+f.Value.String())
	}

	// A name that begins with a dash would be read as a flag, unless it follows --.
	if slices.ContainsFunc(arguments, func(a string) bool { return strings.HasPrefix(a, "-") }) {
		return commandLine(slices.Concat([]string{"weir", "tail"}, flags, []string{"--"}, arguments))
	}
	return commandLine(slices.Concat([]string{"weir", "tail"}, arguments, flags))
}
