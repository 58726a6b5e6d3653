package dev

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// The limits of an input file. All its records are held in memory.
const (
	maxFile    = 1 << 30
	maxRecord  = 16 << 20
	maxRecords = 10_000_000
	// MaxPartitions limits the partitions of a topic.
	MaxPartitions = 1024
)

// File describes an input file.
type File struct {
	// Path names the file. The extensions .tsv and .json affect how it is split; see parse.
	Path string
	// Stream, unless it is nil, is read in place of the file. Path is then only its name in messages.
	Stream io.Reader
	// JSON reports whether the values are written as JSON.
	JSON bool
	// Table reports whether the source is a table.
	Table bool
	// Envelopes reports whether the file holds whole records as JSON objects instead of values.
	Envelopes bool
	// Encoder gives the records the formats of the source. It may be nil.
	Encoder *trialschema.Encoder
	// ByKey chooses the partition of a record by the hash of its encoded key, as Kafka's Java client
	// does. A partition that an envelope names takes precedence, unless Repartition is set.
	ByKey, Repartition bool
}

// Input holds the records of an input file. The zero value is an empty input.
type Input struct {
	// Warnings describe likely mistakes in the file.
	Warnings []string

	path    string
	encoder *trialschema.Encoder
	records []embedded.Record
	// keyed is the number of partitions over which File.ByKey spreads keys, and 0 without ByKey.
	keyed int32
	// sample holds the first values, before they were encoded.
	sample [][]byte
	// lines holds the line on which each record starts, by partition and offset.
	lines [][]int
	// paths replaces path in a result of ReadFill, and has the file of each record.
	paths []string
}

// piece is the text of one record and the line on which it starts.
type piece struct {
	line int
	text []byte
}

// Read reads an input file for a topic with at least the given number of partitions.
func Read(f File, partitions int32) (*Input, error) {
	data, err := f.read()
	if err != nil {
		return nil, fmt.Errorf("the input file cannot be read: %w", err)
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s: the file is larger than 1GiB; use a sample of it", f.Path)
	}
	in, err := parse(f, data, partitions)
	if err == nil && len(in.records) == 0 {
		in.Warnings = append(in.Warnings, f.Path+": the file has no records")
	}
	return in, err
}

// read returns the content of the file or stream. It stops after maxFile+1 bytes, which is enough for
// the caller to notice a file that is too large.
func (f File) read() ([]byte, error) {
	if f.Stream != nil {
		return io.ReadAll(io.LimitReader(f.Stream, maxFile+1))
	}
	return textfile.Read(f.Path, maxFile)
}

// parse splits the content of a file into records. A .tsv file has a key and a value on each line.
// JSON values and envelopes may span lines. Any other file has one value on each line.
func parse(f File, data []byte, partitions int32) (*Input, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Path, err)
	}
	if bytes.Count(text, []byte("\n")) > maxRecords {
		return nil, fmt.Errorf("%s: the file has more than %d lines; use a sample of it", f.Path, maxRecords)
	}
	in := &Input{path: f.Path, encoder: f.Encoder, lines: make([][]int, partitions)}
	if f.ByKey {
		in.keyed = partitions
	}
	extension := strings.ToLower(filepath.Ext(f.Path))
	var pieces []piece
	switch {
	case extension == ".tsv" && !f.Envelopes:
		return in, in.addRows(splitLines(text), f, partitions)
	case f.JSON || f.Envelopes || extension == ".json":
		pieces, err = in.splitJSON(text, f.Envelopes || extension == ".json")
	default:
		pieces = splitLines(text)
	}
	switch {
	case err != nil:
		return nil, err
	case f.Envelopes:
		return in, in.addEnvelopes(pieces, partitions, f.Repartition)
	}
	return in, in.addValues(pieces, partitions)
}

// splitLines returns the lines that are not blank.
func splitLines(text []byte) []piece {
	var pieces []piece
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !isBlank(line) {
			pieces = append(pieces, piece{number, bytes.TrimSuffix(line, []byte("\n"))})
		}
	}
	return pieces
}

// whitespace is what JSON allows between values.
const whitespace = " \t\r\n"

func isBlank(text []byte) bool { return len(bytes.TrimLeft(text, whitespace)) == 0 }

// addValues adds each piece as the value of a record without a key.
func (in *Input) addValues(pieces []piece, partitions int32) error {
	in.records = slices.Grow(in.records, len(pieces))
	for _, p := range pieces {
		r := embedded.Record{Partition: in.nextPartition(partitions), Value: p.text}
		if err := in.add(p.line, r, given{}); err != nil {
			return err
		}
	}
	return nil
}

// nextPartition assigns records to partitions round-robin.
func (in *Input) nextPartition(partitions int32) int32 { return int32(len(in.records)) % partitions }

// given tells which parts of a record the file already has in their final form. Raw has a flag for the
// key and one for the value, which are then not encoded. partition is true if the record keeps the
// partition that the file names.
type given struct {
	trialschema.Raw
	partition bool
}

// add encodes a record, checks its size, and appends it. line is where it starts in the file. With
// File.ByKey, the encoded key decides the partition, unless the file has given one.
func (in *Input) add(line int, r embedded.Record, final given) error {
	if len(in.sample) < sampleSize {
		in.sample = append(in.sample, r.Value)
	}
	if err := Encode(in.encoder, &r, final.Raw); err != nil {
		return in.errorf(line, "%w", err)
	}
	if in.keyed > 0 && r.Key != nil && !final.partition {
		r.Partition = embedded.PartitionOf(r.Key, in.keyed)
	}
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	if size > maxRecord {
		return in.errorf(line, "the record has %d bytes, and the limit is 16MiB", size)
	}
	for int(r.Partition) >= len(in.lines) {
		in.lines = append(in.lines, nil)
	}
	in.records = append(in.records, r)
	in.lines[r.Partition] = append(in.lines[r.Partition], line)
	return nil
}

func (in *Input) errorf(line int, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %w", in.path, line, fmt.Errorf(format, args...))
}

func (in *Input) warn(line int, message string) {
	in.Warnings = append(in.Warnings, fmt.Sprintf("%s:%d: %s", in.path, line, message))
}

// Records returns the encoded records in the order of the file.
func (in *Input) Records() []embedded.Record { return in.records }

// Place returns FILE:LINE of the record with the given index in Records. It takes linear time.
func (in *Input) Place(index int) string {
	partition, offset := in.records[index].Partition, 0
	for _, r := range in.records[:index] {
		if r.Partition == partition {
			offset++
		}
	}
	return in.place(int(partition), offset)
}

// place returns FILE:LINE of the record at an offset, or "" if there is no such record.
func (in *Input) place(partition, offset int) string {
	if partition < 0 || partition >= len(in.lines) || offset < 0 || offset >= len(in.lines[partition]) {
		return ""
	}
	path := in.path
	if in.paths != nil {
		path = in.paths[offset]
	}
	return fmt.Sprintf("%s:%d", path, in.lines[partition][offset])
}

// sampleSize is the number of records that Members inspects.
const sampleSize = 1000

// Members returns the top-level member names of the JSON objects among the first 1,000 values.
func (in *Input) Members() []string {
	members := map[string]json.RawMessage{}
	for _, value := range in.sample {
		var object map[string]json.RawMessage
		if json.Unmarshal(value, &object) == nil {
			maps.Copy(members, object)
		}
	}
	return slices.Sorted(maps.Keys(members))
}
