// Package files is the destination that writes files to a directory or a bucket. It only compiles
// the section files of a sink. internal/remote/files/filesink writes and commits the files.
package files

import (
	"strings"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// memoryBytes is the memory that the destination needs: two Parquet row groups of 16 MiB with
	// their open pages, and the buffers of the Kafka partitions.
	memoryBytes = 64 << 20
	// batch is the number of records that are collected for one write to the destination.
	batch = 1000
)

// Kind returns the destination.
func Kind() kind.Kind {
	return kind.Kind{Property: property(), Address: []string{"path"}, Compile: compile}
}

func property() verb.Property {
	return verb.Property{
		Name: "files", Form: verb.Section,
		Doc: "Writes each committed record of the topic to exactly one file in a directory or a bucket.",
		Keys: []verb.Property{
			{
				Name: "path", Required: true, Doc: "Where the files go, `file:///PATH` or a bucket " +
					"(`s3://`, `gs://`, `abfss://` or `wasbs://`). `checkpoint.s3`, `checkpoint.gcs` or `checkpoint.azure` " +
					"says how it is reached.",
			},
			{Name: "format", Enum: []string{files.Parquet, files.JSONL, files.CSV},
				Doc: "Format of the files; parquet by default."},
			csvtext.FilesProperty(),
			{Name: "partition_by", Form: verb.Map, Doc: "Expression of each level of directories, which are called NAME=VALUE."},
			{
				Name: "fields", Form: verb.Map,
				Doc: "Type of each Parquet column to change or to add, such as `timestamp` or `decimal(12,2)`.",
			},
			{Name: "roll", Form: verb.Section, Doc: "When the waiting records of a Kafka partition become files.",
				Keys: []verb.Property{
					{Name: "every", Doc: "Longest wait of a record, from 1s to 24h; 5m by default."},
					{Name: "size", Doc: "Most waiting bytes, from 1KiB to 1GiB; 128MiB by default. A row counts as its JSON or " +
						"CSV text. A Parquet row counts as its JSON, or as half of its size on the local disk if that is more."},
				}},
			{Name: "success", Form: verb.Section, Doc: "Adds an empty file to each directory.", Keys: []verb.Property{
				{Name: "after", Required: true, Doc: "Time since the first file of the directory, such as 1h or 0s."},
				{Name: "name", Doc: "Name of the file; `_SUCCESS` by default."},
			}},
			{Name: "on_refused", Enum: []string{"block", "reject"},
				Doc: "Whether a record that does not fit blocks its partition, which is the default, " +
					"or goes to the directory `_rejected`."},
		},
	}
}

// Compiled implements kind.Compiled and kind.WriterChecker.
type Compiled struct{ *files.Target }

// Describe implements kind.Compiled.
func (t Compiled) Describe() destination.Target {
	summary := t.Format + " files in " + t.Path
	if t.PartitionBy != nil {
		summary += " by (" + strings.Join(t.PartitionBy, ", ") + ")"
	}

	return destination.Target{
		Label: "file", Summary: summary, AppendsTo: t.Path, MemoryBytes: memoryBytes, Batch: batch, Files: t.Target,
		Open: func(env destination.Env) destination.Destination { return env.Files(t.Target) },
	}
}
