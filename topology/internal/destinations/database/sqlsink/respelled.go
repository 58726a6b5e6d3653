package sqlsink

import (
	"bytes"
	"strconv"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/formats/deletion"
	"github.com/weirstream/weir/record"
)

// The key Ann becomes ann, and a citext column takes both for one row. The job compares bytes, so it
// repeats the tombstone of Ann behind the new row. Such a table therefore gets the provisional
// tombstone in its place, and not the repeated one.
//
// A uuid or an integer has one standard spelling, which the server prints. The delete of such a key
// still waits. Its repeated tombstone is skipped if another spelling has written the row.

// maxSparedBytes limits each of the two generations of sparedKeys. A key also counts sparedOverhead.
const maxSparedBytes, sparedOverhead = 16 << 20, 64

// sparedKey is a Kafka key, or the parts of a key in their standard spellings.
type sparedKey struct {
	text     string
	standard bool
}

// sparedKeys has the recent keys whose repeated tombstones must not delete. Any other repeated tombstone
// deletes, because compaction may have removed the provisional one. The writers of a Sink share it.
//
// A rollback does not undo a change of the set, because the writer then reads the same records again.
type sparedKeys struct {
	mu           sync.Mutex
	newer, older map[sparedKey]bool
	newerBytes   int
}

func (s *sparedKeys) add(key sparedKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer == nil || s.newerBytes >= maxSparedBytes {
		s.older = s.newer
		s.newer, s.newerBytes = map[sparedKey]bool{}, 0
	}
	s.newer[key] = true
	s.newerBytes += len(key.text) + sparedOverhead
}

func (s *sparedKeys) remove(key sparedKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.newer, key)
	delete(s.older, key)
}

func (s *sparedKeys) has(key sparedKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newer[key] || s.older[key]
}

// admit notes a record of a table with mergesKeys, and reports whether the table gets it. row has its key.
func (b *batch) admit(t *table, row []cell, r *record.Record) bool {
	standard, isStandard := b.standardKey(t, row, r.Key)
	own := standard
	if !isStandard {
		own = sparedKey{text: string(r.Key)}
		b.hasOtherSpelling = true
	}

	switch {
	case r.Value != nil:
		t.spared.remove(own)
		if !isStandard && t.looseColumn == "" {
			t.spared.add(standard)
		}
	case deletion.IsRepeated(r, t.topic):
		return !t.spared.has(own)
	case deletion.IsProvisional(r, t.topic):
		if isStandard && t.needsDeletes == "" {
			return false
		}
		t.spared.add(own)
	}
	return true
}

// standardKey returns the standard spelling of the key of a row, and whether the Kafka key has it.
func (b *batch) standardKey(t *table, row []cell, kafkaKey []byte) (_ sparedKey, isStandard bool) {
	if t.looseColumn != "" {
		return sparedKey{}, false
	}
	var all strings.Builder
	isStandard = true
	for n, i := range t.key {
		c, text := &t.columns[i], string(b.textOf(row[i]))
		if !c.keepsApart(t.target.Key[n].Type) {
			standard := standardSpellings[c.cast](text)
			hadFraction := bytes.Contains(kafkaKey, []byte(`"`+text+".")) || bytes.HasPrefix(kafkaKey, []byte(text+"."))
			isStandard = isStandard && text == standard && !hadFraction // the cell has 70 for 70.0
			text = standard
		}
		all.WriteString(text)
		all.WriteString("\x00")
	}
	return sparedKey{text: all.String(), standard: true}, isStandard
}

// standardSpellings has a function for each type with a standard spelling. It may return "" for a bad value.
var standardSpellings = map[string]func(string) string{
	"uuid": standardUUID, "smallint": standardInteger, "integer": standardInteger, "bigint": standardInteger,
}

func standardUUID(text string) string {
	digits := strings.ToLower(strings.ReplaceAll(strings.Trim(text, "{}"), "-", ""))
	if len(digits) != 32 {
		return ""
	}
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}

func standardInteger(text string) string {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return ""
	}
	return strconv.FormatInt(n, 10)
}

// warnOfSpellings warns once of a table that gets deletes in place for the spelling of its keys.
func (s *Sink) warnOfSpellings(t *table, because, remedy string) {
	if !s.tombstones.AllHeld && !s.tombstones.OfErrors {
		return
	}
	s.mergingKeys.Do(func() {
		s.logger.Warn("two spellings of a key can be one row, so an update can delete a row and insert it again; "+
			"a change of the spelling can lose the row at a restart, after compaction, or with several partitions",
			"table", t.name.String(), "because", because, "remedy", remedy)
	})
}
