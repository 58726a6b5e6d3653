package dev

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// envelopeMembers maps each member of an envelope to the part of the record that it sets. The
// output of `kcat -J` is accepted too. It has payload for value, ts for timestamp, and further
// members that are ignored, which map to the empty string. An envelope is a JSON object that
// describes a whole record, such as {"key":"k","value":{"a":1}}.
var envelopeMembers = map[string]string{
	"key": "key", "key_base64": "key", "value": "value", "value_base64": "value", "payload": "value",
	"timestamp": "timestamp", "ts": "timestamp", "headers": "headers", "headers_base64": "headers",
	"partition": "partition",
	"topic":     "", "offset": "", "tstype": "", "broker": "", "key_schema_id": "", "value_schema_id": "",
}

// addEnvelopes adds the records that envelopes describe. A record keeps the partition that its
// envelope names, unless repartition is true. Otherwise a record with a key goes where Kafka's
// default partitioner would put it, and the others are assigned round-robin.
func (in *Input) addEnvelopes(pieces []piece, partitions int32, repartition bool) error {
	for _, p := range pieces {
		r, raw, err := parseEnvelope(p.text)
		final := given{raw, r.Partition >= 0 && !repartition}
		switch {
		case err != nil:
			return in.errorf(p.line, "%w", err)
		case final.partition: // the record keeps the partition that its envelope names
		case r.Key != nil:
			r.Partition = embedded.PartitionOf(r.Key, partitions)
		default:
			r.Partition = in.nextPartition(partitions)
		}
		if err := in.add(p.line, r, final); err != nil {
			return err
		}
	}
	return nil
}

// parseEnvelope returns the record of an envelope. Its partition is -1 if the envelope has none.
func parseEnvelope(text []byte) (r embedded.Record, raw trialschema.Raw, err error) {
	r.Partition = -1
	members, err := objectMembers(text)
	if err != nil {
		return r, raw, fmt.Errorf(`expected a record such as {"key":"k","value":{"a":1}}: %w`, err)
	}
	setBy := map[string]string{}
	for _, m := range members {
		part, known := envelopeMembers[m.name]
		switch {
		case !known:
			names := []string{"key", "value", "timestamp", "headers", "partition", "key_base64", "value_base64"}
			return r, raw, fmt.Errorf("unknown member %q%s (expected key, value, timestamp, headers, partition); "+
				"use --input for a file of plain values", m.name, nearest.Hint(m.name, names))
		case part != "" && setBy[part] != "":
			return r, raw, fmt.Errorf("both %s and %s set the %s; remove one", setBy[part], m.name, part)
		}
		setBy[part] = m.name
		if err := setPart(&r, m); err != nil {
			return r, raw, fmt.Errorf("%s: %w", m.name, err)
		}
	}
	if setBy["value"] == "" {
		return r, raw, errors.New(`the record has no value; write "value":null for a tombstone`)
	}
	return r, rawParts(members), nil
}

// rawParts tells whether the key and the value of an envelope are already the bytes that the topic
// should hold, so that they must not be encoded. That holds for a member in base64, and for a
// string in the output of kcat. That output is recognized by its member payload, which kcat writes
// instead of value.
func rawParts(members []member) (raw trialschema.Raw) {
	kcat := slices.ContainsFunc(members, func(m member) bool { return m.name == "payload" })
	for _, m := range members {
		if strings.HasSuffix(m.name, "_base64") || kcat && m.value[0] == '"' {
			part := envelopeMembers[m.name]
			raw.Key, raw.Value = raw.Key || part == "key", raw.Value || part == "value"
		}
	}
	return raw
}

// setPart sets the part of r that a member of an envelope describes. A null leaves that part unset.
func setPart(r *embedded.Record, m member) (err error) {
	if string(m.value) == "null" {
		return nil
	}
	switch m.name {
	case "key":
		r.Key = bytesOf(m.value)
	case "value", "payload":
		r.Value = bytesOf(m.value)
	case "key_base64":
		r.Key, err = base64.StdEncoding.DecodeString(string(bytesOf(m.value)))
	case "value_base64":
		r.Value, err = base64.StdEncoding.DecodeString(string(bytesOf(m.value)))
	case "timestamp", "ts":
		r.Timestamp, err = parseTimestamp(string(bytesOf(m.value)))
	case "headers":
		r.Headers, err = parseHeaders(m.value)
	case "headers_base64":
		r.Headers, err = parseHeaders(m.value)
		for i, h := range r.Headers {
			if h.Value != nil && err == nil {
				r.Headers[i].Value, err = base64.StdEncoding.DecodeString(string(h.Value))
			}
		}
	case "partition":
		n, whole := wholeNumber(string(bytesOf(m.value)))
		if !whole || n < 0 || n >= MaxPartitions {
			return fmt.Errorf("expected a number from 0 to %d", MaxPartitions-1)
		}
		r.Partition = int32(n)
	}
	return err
}

// wholeNumber parses an integer. It also reads 2.0 and 1.7e12, which tools with only floats write.
// It refuses magnitudes from 2^53 on, where a float64 no longer holds every integer.
func wholeNumber(text string) (n int64, ok bool) {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) >= 1<<53 {
		return 0, false
	}
	return int64(f), true
}

// parseTimestamp reads milliseconds since 1970 or a time of package timetext. The Kafka client
// converts times to nanoseconds, which overflow in 2262. Later times are therefore refused, as are
// those before 1970.
func parseTimestamp(text string) (time.Time, error) {
	at, _, ok := timetext.Parse(text)
	if ms, whole := wholeNumber(text); whole {
		at, ok = time.UnixMilli(ms), true
	}
	if !ok || at.Unix() < 0 || at.UTC().Year() > 2261 {
		return time.Time{},
			errors.New("expected milliseconds since 1970 or a time such as 2026-01-31T00:00:00Z, before the year 2262")
	}
	return at, nil
}

// parseHeaders reads headers in one of two forms: an object, or kcat's list of alternating names
// and values. In an object, {"h":["a","b"]} gives two headers named h.
func parseHeaders(text []byte) ([]embedded.Header, error) {
	var headers []embedded.Header
	var list []json.RawMessage
	if json.Unmarshal(text, &list) == nil && len(list)%2 == 0 {
		for pair := range slices.Chunk(list, 2) {
			if pair[0][0] != '"' {
				return nil, errHeaders
			}
			headers = append(headers, embedded.Header{Key: string(bytesOf(pair[0])), Value: bytesOf(pair[1])})
		}
		return headers, nil
	}
	members, err := objectMembers(text)
	if err != nil {
		return nil, errHeaders
	}
	for _, m := range members {
		var values []json.RawMessage
		if m.value[0] != '[' || json.Unmarshal(m.value, &values) != nil {
			values = []json.RawMessage{m.value}
		}
		for _, v := range values {
			headers = append(headers, embedded.Header{Key: m.name, Value: bytesOf(v)})
		}
	}
	return headers, nil
}

var errHeaders = errors.New(`expected {"name":"value"} or ["name","value"]`)

// member is a member of a JSON object.
type member struct {
	name  string
	value json.RawMessage
}

// objectMembers returns the members of a JSON object in order, including repeated names.
func objectMembers(text []byte) ([]member, error) {
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return nil, errors.New("the JSON value is not an object")
	}
	var members []member
	for d.More() {
		name, err := d.Token()
		m := member{name: fmt.Sprint(name)}
		if err := errors.Join(err, d.Decode(&m.value)); err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	return members, nil
}

// bytesOf returns the bytes that a valid JSON value stands for: nil for null, the content of a
// string, and the compact text of anything else.
func bytesOf(value json.RawMessage) []byte {
	switch value[0] {
	case 'n':
		return nil
	case '"':
		// Unlike encoding/json, this keeps the bytes that are not UTF-8. kcat writes binary data
		// into its strings as such bytes.
		text, _ := lazyjson.Unquote([]byte{}, value) // the string is valid
		return text
	}
	return compact(value)
}
