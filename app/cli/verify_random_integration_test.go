//go:build integration

package cli

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

// damagedShops is a job with a table in PostgreSQL, which somebody else changes too.
type damagedShops struct {
	*repairRig
	db   shopDatabase
	file string
	// totals is the reference: the sum of the orders of each shop.
	totals map[string]int
	// notes has the shops whose column note the application has set. foreign counts its own rows.
	notes   map[string]bool
	foreign int
}

// The simulated lives have no database, so this test draws that incident.
func TestDamageToATableAtRandom(t *testing.T) {
	server := postgrestest.Start(t)
	for n := range testrun.Seeds(t, 1) {
		seed := testrun.Number(t, "SEED", 1) + n
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			db := server.Create(t)
			t.Setenv("DATABASE_URL", db.URL())
			db.Query("CREATE TABLE shops (shop text PRIMARY KEY, total int, note text)")
			s := &damagedShops{repairRig: newFakeRepairRig(t, seed), db: db, totals: map[string]int{}, notes: map[string]bool{}}
			s.kafka.CreateExactTopic(s.job+"-shops", 3, "cleanup.policy=compact")
			s.file = s.script(fmt.Sprintf(shopTotals, s.job, "k"))
			s.run(s.file)
			for round := range 3 {
				s.sell()
				s.awaitTable()
				counts := s.damage()
				if round == 1 {
					s.repairWithoutStore(counts)
				} else {
					s.repair(counts)
				}
				s.awaitTable()
			}
		})
	}
}

func (s *damagedShops) sell() {
	var orders []kafkatest.Record
	for range 60 {
		shop, amount := fmt.Sprint("s", s.random.IntN(40)), 1+s.random.IntN(99)
		s.totals[shop] += amount
		orders = append(orders, s.event(shop, amount))
	}
	s.kafka.Produce(s.job+"-in", orders...)
}

// awaitTable waits for the reference, and checks that the application's rows and notes are there.
func (s *damagedShops) awaitTable() {
	var want []string
	for _, shop := range slices.Sorted(maps.Keys(s.totals)) {
		want = append(want, fmt.Sprintf("%s|%d|%d", shop, s.totals[shop], len(fmt.Sprint(s.notes[shop]))))
	}
	s.db.Await(`SELECT shop, total, length(coalesce(note, 'false')) FROM shops WHERE shop LIKE 's%'
		ORDER BY shop COLLATE "C"`, want...)
	s.db.Await("SELECT count(*) FROM shops WHERE shop NOT LIKE 's%'", fmt.Sprint(s.foreign))
}

// damage changes random rows, and returns the counts that weir verify must report.
func (s *damagedShops) damage() string {
	s.foreign++
	statements := []string{fmt.Sprintf("INSERT INTO shops VALUES ('theirs %d', 1, NULL)", s.foreign)}
	var missing, different int
	for i, shop := range slices.Sorted(maps.Keys(s.totals)) {
		statement := "UPDATE shops SET total = total"
		switch kind := min(s.random.IntN(8), i); kind { // the first row is always deleted
		case 0:
			statement = "DELETE FROM shops"
			delete(s.notes, shop)
			missing++
		case 1, 2:
			statement = "UPDATE shops SET total = " + []string{"NULL", "total + 1"}[kind-1]
			different++
		case 3:
			statement, s.notes[shop] = "UPDATE shops SET note = 'true'", true
		}
		statements = append(statements, fmt.Sprintf("%s WHERE shop = '%s'", statement, shop))
	}
	s.db.Query(strings.Join(statements, "; "))
	return fmt.Sprintf("differs %d/%d/%d", missing, s.foreign, different)
}

// repair runs the printed command, after a first run and the job were killed at a random moment.
func (s *damagedShops) repair(counts string) {
	report := s.verify(exitDiffers, "right 0/0/0, "+counts, s.file)
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Duration(s.random.IntN(150))*time.Millisecond)
	defer cancel()
	Run(ctx, Program{Version: "v1"}, append(strings.Fields(report.RepairCommand)[1:], "--yes"), s.t.Output(), s.t.Output())
	s.run(s.file)

	s.followAdvice(report)
	s.verify(exitFine, "right 0/0/0, right 0/0/0", s.file, "--ignore-foreign")
}

// repairWithoutStore loses the checkpoints too. The table is still compared, and keeps its offsets.
func (s *damagedShops) repairWithoutStore(counts string) {
	s.crash()
	if err := os.RemoveAll(filepath.Join(s.dir, "checkpoints")); err != nil {
		s.t.Fatal(err)
	}
	report := s.verify(exitDiffers, "not_checked 0/0/0, "+counts, s.file)
	s.sell()

	finish := s.roll(append(strings.Fields(report.RepairCommand)[1:], "--yes")...)
	s.runWithKills(s.file)
	finish()
}
