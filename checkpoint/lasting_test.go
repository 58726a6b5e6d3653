package checkpoint

import (
	"bytes"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
)

func sampleDamage() damage.List {
	return damage.List{{
		ID: "3f9a1c07", Kind: damage.Input, Time: documentTime, Text: "a gap", Source: "in", Topics: []string{"a", "b"},
		Rebuildable: true, Repair: "rebuild-1", Replayed: []string{"a"},
	}}
}

func lastingManifest() *Manifest {
	return &Manifest{
		Job: "job", Checkpoint: 9, Attempt: 3, Run: "000003.abc", Parent: 8, Created: documentTime, Groups: 128,
		Positions: []record.Position{{Source: "in", Topic: "in", Offset: 7}},
		States:    []record.StateHandle{{Operator: "sum", Backend: "memory", Format: 1, Inline: []byte("x")}},
		Written:   &Written{Revision: "0a1b2c3d4e5f", Inherited: true, Lateness: Lateness{Late: 1, Read: 2}},
		Damage:    sampleDamage(), Totals: totals.List{{Node: "sum", Cause: "late", Count: 4}},
	}
}

func TestRatesMatchTheirGoldenFile(t *testing.T) {
	m := lastingManifest()
	m.Written, m.Rates = nil, rates.Table{Revision: "0a1b2c3d4e5f", Rates: []rates.Rate{{
		Key:    rates.Key{Node: "in", Part: rates.InputPart, Field: "amount"},
		Counts: rates.Counts{Total: 700, Hits: 500, Run: 200}, Quiet: true,
	}}}
	checkGolden(t, "rates-manifest.json", m, (*Manifest).Encode, Decode)
}

func checkGolden[T any](
	t *testing.T, file string, want *T, encode func(*T) ([]byte, error), decode func([]byte) (*T, error),
) {
	t.Helper()
	golden, _ := os.ReadFile("testdata/" + file) // a missing file differs
	if got, err := encode(want); err != nil || !bytes.Equal(got, golden) {
		t.Errorf("%s is written as\n%s(%v)", file, got, err)
	}
	if got, err := decode(golden); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is read as %+v (%v)", file, got, err)
	}
}

func TestDamageAndTotalsMatchTheirGoldenFiles(t *testing.T) {
	checkGolden(t, "damage-manifest.json", lastingManifest(), (*Manifest).Encode, Decode)
	checkGolden(t, "damage-savepoint-8.json", &Savepoint{
		Name: "before", Job: "job", Checkpoint: 9, Groups: 128, Plan: []byte("{}"), Damage: sampleDamage(),
	}, (*Savepoint).Encode, DecodeSavepoint)
}

func TestLateRecordsMatchTheirGoldenFile(t *testing.T) {
	m := lastingManifest()
	m.Written, m.Damage = nil, damage.List{{
		ID: "3f9a1c07", Kind: damage.Late, Time: documentTime, Text: "late records", Source: "sum", Topics: []string{"a"},
		Rebuildable: true, Late: damage.Lateness{Count: 3, Earliest: 1_700_000_000_000, DelayMillis: 91_000},
	}}
	checkGolden(t, "late-manifest.json", m, (*Manifest).Encode, Decode)
}

// The last release must read the newest manifest to follow a rollback request. It refuses the member "late".
func TestLateRecordsAreHiddenFromTheLastRelease(t *testing.T) {
	m := lastingManifest()
	late := damage.Entry{Kind: damage.Late, Text: "late records", Late: damage.Lateness{Count: 3}}
	m.Damage = m.Damage.Add(late, documentTime.Add(-time.Hour))

	states := m.appendLasting(nil)
	if last := states[len(states)-1]; !reflect.DeepEqual(last, supplement(damageOperator, sampleDamage())) {
		t.Errorf("that release reads %s", last.Inline)
	}
	read := &Manifest{States: states}
	if err := read.unpackLasting(); err != nil || !reflect.DeepEqual(read.Damage, m.Damage) {
		t.Errorf("this release reads %+v (%v), want %+v", read.Damage, err, m.Damage)
	}
	if got := (&Savepoint{Damage: m.Damage}).version(); got != marksSavepointVersion {
		t.Errorf("a savepoint with them has version %d", got)
	}
}

// An earlier release decodes a manifest without unpackLasting.
func TestDamageHidesNothingFromAnEarlierRelease(t *testing.T) {
	m := lastingManifest()
	read := m.packed()
	read.Written = nil
	if err := read.unpack(); err != nil || read.Validate() != nil || !reflect.DeepEqual(read.Written, m.Written) {
		t.Errorf("it reads %+v (%v, %v)", read.Written, err, read.Validate())
	}
	if m.version() != plainVersion {
		t.Errorf("the manifest has version %d", m.version())
	}
}

func TestTheEraMatchesItsGoldenFile(t *testing.T) {
	m := lastingManifest()
	m.Era = Era{Pipeline: "0a1b2c3d4e5f", Run: "000002.abc"}
	checkGolden(t, "era-manifest.json", m, (*Manifest).Encode, Decode)
}

func TestSinksMatchTheirGoldenFile(t *testing.T) {
	m := lastingManifest()
	m.Sinks = Sinks{
		Delivered: []record.Position{{Source: "s", Topic: "a", Partition: 1, Offset: 9}},
		KeyForms:  map[string]string{"b": "format json"},
	}
	checkGolden(t, "sinks-manifest.json", m, (*Manifest).Encode, Decode)
}
