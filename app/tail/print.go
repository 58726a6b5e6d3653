package tail

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/printable"
)

// maxWarnings limits the warnings about records that cannot be decoded.
const maxWarnings = 10

const timeLayout = "2006-01-02T15:04:05.000Z"

// Printer writes one line for each record.
type Printer struct {
	Out          *bufio.Writer
	Keys, Values *Decoder
	// JSON selects the format of weir dev --records, which has all parts of a record. Otherwise a
	// line has the value, after the columns that are selected.
	JSON                                 bool
	ShowPositions, ShowHeaders, ShowKeys bool
	// Limit ends the output after this many records, unless it is 0.
	Limit int
	// Warn reports a record that cannot be decoded. Printed is called after each batch, with the
	// number of records so far.
	Warn    func(text string)
	Printed func(records int)

	warnings int
	// line and object are scratch memory.
	line, object []byte
}

// Print writes the records of a cursor until it is done or Limit is reached.
func (p *Printer) Print(ctx context.Context, cursor *scan.Cursor) error {
	for printed := 0; !cursor.Done() && (p.Limit == 0 || printed < p.Limit); {
		records, err := cursor.Next(ctx)
		if err != nil {
			return err
		}
		records = interleave(records)
		if p.Limit > 0 {
			records = records[:min(len(records), p.Limit-printed)]
		}
		if err := p.print(ctx, records); err != nil {
			return err
		}
		printed += len(records)
		p.Printed(printed)
	}
	return nil
}

// interleave sorts records by timestamp, as far as that keeps the order within each partition. A
// record is therefore sorted by the greatest timestamp in its partition up to that record.
func interleave(records []*scan.Record) []*scan.Record {
	type dueRecord struct {
		*scan.Record
		due int64
	}
	greatest, all := map[int32]int64{}, make([]dueRecord, len(records))
	for i, r := range records {
		all[i] = dueRecord{r, max(greatest[r.Partition], r.Timestamp.UnixMilli())}
		greatest[r.Partition] = all[i].due
	}
	slices.SortFunc(all, func(a, b dueRecord) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	for i := range all {
		records[i] = all[i].Record
	}
	return records
}

// print decodes and writes a batch of records, and flushes Out. Keys are decoded only if they are
// shown.
func (p *Printer) print(ctx context.Context, records []*scan.Record) error {
	withKeys := p.JSON || p.ShowKeys
	if err := p.Values.Prepare(ctx, records); err != nil {
		return err
	}
	if withKeys {
		if err := p.Keys.Prepare(ctx, records); err != nil {
			return err
		}
	}
	for _, r := range records {
		var key Datum
		if withKeys {
			key = p.decode(p.Keys, "key", r)
		}
		if value := p.decode(p.Values, "value", r); p.JSON {
			p.object = appendObject(p.object[:0], r, key, value)
			p.line = printable.AppendJSON(p.line[:0], p.object)
		} else {
			p.line = p.appendColumns(p.line[:0], r, key, value)
		}
		p.line = append(p.line, '\n')
		if _, err := p.Out.Write(p.line); err != nil {
			return err
		}
	}
	return p.Out.Flush()
}

// decode returns the key or the value of r, and warns if it cannot be decoded. part is "key" or
// "value".
func (p *Printer) decode(d *Decoder, part string, r *scan.Record) Datum {
	datum := d.Decode(r)
	if datum.Err == nil {
		return datum
	}
	p.warnings++
	if p.warnings <= maxWarnings {
		p.Warn(fmt.Sprintf("the %s of %s/%d/%d is not decoded: %v", part, r.Topic, r.Partition, r.Offset, datum.Err))
	} else if p.warnings == maxWarnings+1 {
		p.Warn("further records are not decoded")
	}
	return datum
}

// appendColumns appends the selected columns and the value of a record, separated by tabs.
func (p *Printer) appendColumns(line []byte, r *scan.Record, key, value Datum) []byte {
	if p.ShowPositions {
		line = fmt.Appendf(line, "%d/%d\t%s\t", r.Partition, r.Offset, r.Timestamp.UTC().Format(timeLayout))
	}
	if p.ShowHeaders {
		for i, h := range r.Headers {
			if i > 0 {
				line = append(line, ',')
			}
			line = append(line, printable.Text(h.Key+"="+string(h.Value))...)
		}
		line = append(line, '\t')
	}
	if p.ShowKeys {
		line = append(appendText(line, key), '\t')
	}
	return appendText(line, value)
}

func appendText(dst []byte, d Datum) []byte {
	switch d.Form {
	case Null:
		return append(dst, "null"...)
	case JSON:
		return printable.AppendJSON(dst, d.Bytes)
	}
	return append(dst, printable.Text(string(d.Bytes))...)
}

// appendObject appends a record as one JSON object. It omits a negative timestamp, which Kafka uses
// for a record without one.
func appendObject(line []byte, r *scan.Record, key, value Datum) []byte {
	line = lazyjson.AppendQuoted(append(line, `{"topic":`...), []byte(r.Topic))
	line = strconv.AppendInt(append(line, `,"partition":`...), int64(r.Partition), 10)
	line = strconv.AppendInt(append(line, `,"offset":`...), r.Offset, 10)
	if r.Timestamp.UnixMilli() >= 0 {
		line = append(r.Timestamp.UTC().AppendFormat(append(line, `,"timestamp":"`...), timeLayout), '"')
	}
	line = appendMember(appendMember(line, "key", key), "value", value)
	// A header with a schema ID describes the encoded bytes. It is left out if the line has the decoded
	// JSON in their place.
	headers := slices.DeleteFunc(slices.Clone(r.Headers), func(h scan.Header) bool {
		return key.HasSchema && serde.IsSchemaHeader([]byte(h.Key), true) ||
			value.HasSchema && serde.IsSchemaHeader([]byte(h.Key), false)
	})
	return append(appendHeaders(line, headers), '}')
}

func appendMember(dst []byte, name string, d Datum) []byte {
	dst = append(append(dst, `,"`...), name...)
	switch d.Form {
	case Null:
		return append(dst, `":null`...)
	case Binary:
		return append(base64.StdEncoding.AppendEncode(append(dst, `_base64":"`...), d.Bytes), '"')
	case Text:
		return lazyjson.AppendQuoted(append(dst, `":`...), d.Bytes)
	}
	return append(append(dst, `":`...), d.Bytes...)
}

// appendHeaders appends an object in which a repeated header has a list. If any value is not UTF-8,
// all values are in base64.
func appendHeaders(dst []byte, headers []scan.Header) []byte {
	if len(headers) == 0 {
		return dst
	}
	member := `,"headers":{`
	binary := slices.ContainsFunc(headers, func(h scan.Header) bool { return !utf8.Valid(h.Value) })
	if binary {
		member = `,"headers_base64":{`
	}
	var names []string
	values := map[string][][]byte{}
	for _, h := range headers {
		if values[h.Key] == nil {
			names = append(names, h.Key)
		}
		if binary && h.Value != nil {
			h.Value = base64.StdEncoding.AppendEncode([]byte{}, h.Value)
		}
		values[h.Key] = append(values[h.Key], h.Value)
	}
	dst = append(dst, member...)
	for _, name := range names {
		dst = append(appendValues(append(lazyjson.AppendQuoted(dst, []byte(name)), ':'), values[name]), ',')
	}
	return append(dst[:len(dst)-1], '}')
}

func appendValues(dst []byte, values [][]byte) []byte {
	switch {
	case len(values) > 1:
		dst = append(dst, '[')
		for i := range values {
			dst = append(appendValues(dst, values[i:i+1]), ',')
		}
		return append(dst[:len(dst)-1], ']')
	case values[0] == nil:
		return append(dst, "null"...)
	}
	return lazyjson.AppendQuoted(dst, values[0])
}
