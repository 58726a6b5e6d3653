package sqlsink

import (
	"bytes"
	"strconv"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// Different Kafka keys can stand for one row: to an integer column, 070 and 70 are two spellings of
// one key. The job compares bytes, so it takes a change from 070 to 70 for a deletion and an
// insert.
//
// It sends a deletion twice: as a provisional tombstone at once, and as a repeated one if the key
// has not returned (see package deletion). The repeated tombstone of 070 thus follows the row of
// 70, and would delete it. The sink skips that tombstone if another spelling has written the row.
//
// A text column stores the spelling, so its DELETE compares the bytes instead; see column.mergesTexts.
//
// For a type such as inet, the sink cannot tell which keys are one row. For such a table, the
// sink applies the provisional tombstone at once, and skips the repeated one; see table.looseColumn.

// maxSpellingBytes limits each of the two generations of spellings. An entry also counts spellingOverhead.
const maxSpellingBytes, spellingOverhead = 16 << 20, 64

// spellings has the Kafka key that last wrote a row, by batch.standardKey. It has only the recent
// rows with a provisional tombstone or an unusual spelling. When the map newer is full, it becomes
// older, and the previous older is forgotten. The writers of a Sink share it.
//
// A rollback does not undo an entry, because the writer then reads the same records again.
type spellings struct {
	mu           sync.Mutex
	newer, older map[string]string
	newerBytes   int
}

// admit notes a record of a row, and reports whether the table gets it. isStandard is true if the
// Kafka key has the usual spelling, such as 70 and not 070. The table never gets a provisional
// tombstone. It gets a repeated one unless another spelling has written the row last.
func (s *spellings) admit(row string, isStandard bool, r *record.Record, topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, known := s.newer[row]
	if !known {
		last, known = s.older[row]
	}

	switch {
	case r.Value != nil:
		// A row in the usual spelling needs no entry, unless one exists that must be corrected.
		if known && last != string(r.Key) || !known && !isStandard {
			s.set(row, r.Key)
		}
	case deletion.IsRepeated(r, topic):
		return !known || last == string(r.Key)
	case deletion.IsProvisional(r, topic):
		if !known || last == string(r.Key) {
			s.set(row, r.Key)
		}
		return false
	}
	return true
}

// admitLoose reports whether a table with a looseColumn gets a record. For such a table, s holds
// the Kafka keys whose provisional tombstone was applied, and their repeated tombstone is skipped.
// The repeated tombstone of any other key is applied, because compaction may have removed its
// provisional one from the topic.
func (s *spellings) admitLoose(r *record.Record, topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch key := string(r.Key); {
	case r.Value != nil:
		delete(s.newer, key)
		delete(s.older, key)
	case deletion.IsRepeated(r, topic):
		_, isNewer := s.newer[key]
		_, isOlder := s.older[key]
		return !isNewer && !isOlder
	case deletion.IsProvisional(r, topic):
		s.set(key, nil)
	}
	return true
}

func (s *spellings) set(row string, key []byte) {
	if s.newer == nil || s.newerBytes >= maxSpellingBytes {
		s.older = s.newer
		s.newer, s.newerBytes = map[string]string{}, 0
	}
	s.newer[row] = string(key)
	s.newerBytes += len(row) + len(key) + spellingOverhead
}

// admit reports whether to write a record to a table in which different Kafka keys can be one row
// (mergesKeys). The key cells of row must be filled. A record that is skipped is noted in b.spared.
func (b *batch) admit(t *table, row []cell, r *record.Record) bool {
	if t.looseColumn != "" {
		if t.spellings.admitLoose(r, t.topic) {
			return true
		}
	} else if standard, isStandard := b.standardKey(t, row, r.Key); t.spellings.admit(standard, isStandard, r, t.topic) {
		return true
	}
	if b.spared == nil {
		b.spared = map[int64]bool{}
	}
	b.spared[r.Offset] = true
	return false
}

// standardKey returns a text that is equal for all spellings of a row's key that the sink can
// compare. It consists of the standard spelling of each part, preceded by its length. isStandard is
// true if the Kafka key already has the standard spelling.
func (b *batch) standardKey(t *table, row []cell, kafkaKey []byte) (_ string, isStandard bool) {
	var all strings.Builder
	isStandard = true
	for n, i := range t.key {
		c, text := &t.columns[i], string(b.textOf(row[i]))
		if spell := standardSpellings[c.cast]; spell != nil && !c.keepsApart(t.target.Key[n].Type) {
			standard := spell(text)
			hadFraction := bytes.Contains(kafkaKey, []byte(`"`+text+".")) || bytes.HasPrefix(kafkaKey, []byte(text+"."))
			isStandard = isStandard && text == standard && !hadFraction // the cell has 70 for 70.0
			text = standard
		}
		all.WriteString(strconv.Itoa(len(text)))
		all.WriteString(":")
		all.WriteString(text)
	}
	return all.String(), isStandard
}

// rowOf identifies the row of a Kafka key in a table with a key, and reports whether the key is valid.
// It resets b.
func (b *batch) rowOf(t *table, key []byte) (row string, isValid bool) {
	b.reset()
	b.cells = append(b.cells, make([]cell, len(t.columns))...)
	if b.setKey(t, b.cells, key) != nil {
		return "invalid " + string(key), false
	}
	row, _ = b.standardKey(t, b.cells, key)
	return row, true
}

// standardSpellings has a function for each type whose spellings the sink can compare.
// Dates and timestamps need none, because their cells already have a single spelling.
var standardSpellings = map[string]func(string) string{
	"uuid": standardUUID, "smallint": standardInteger, "integer": standardInteger, "bigint": standardInteger,
	"bpchar": func(text string) string { return strings.TrimRight(text, " ") },
}

func standardUUID(text string) string {
	digits := strings.ToLower(strings.ReplaceAll(strings.Trim(text, "{}"), "-", ""))
	if len(digits) != 32 {
		return text
	}
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}

func standardInteger(text string) string {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return text
	}
	return strconv.FormatInt(n, 10)
}
