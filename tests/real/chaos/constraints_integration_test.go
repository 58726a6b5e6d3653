//go:build integration

package chaos

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/staff"
)

const (
	copySettings = `SET 'pipeline.name' = 'JOB'; SET 'parallelism.default' = '1';
SET 'execution.checkpointing.interval' = '200 ms'; SET 'table.exec.state.ttl' = '0';
SET 'weir.restart.min_pause' = '100ms'; SET 'weir.restart.max_pause' = '1s';`

	// copyStatements takes the name of a table, its further columns, the URL of the database, the
	// names of those columns, and further options. The rows get a new key, so the job makes each
	// tombstone provisional first.
	copyStatements = `
CREATE TABLE %s_in (code STRING PRIMARY KEY NOT ENFORCED, id STRING, version INT, %s) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'JOB-%[1]s_in', 'key.format' = 'raw', 'value.format' = 'json',
  'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE %[1]s (id STRING PRIMARY KEY NOT ENFORCED, version INT, %[2]s)
  WITH ('connector' = 'jdbc', 'url' = '%s', 'table-name' = '%[1]s'%[5]s);
INSERT INTO %[1]s SELECT id, version, %[4]s FROM %[1]s_in;`
)

// staffCopy is a job of three instances that copies the tables of each staff.Shape to a database.
type staffCopy struct {
	till
	db        databaseServer
	histories map[staff.Shape]*staff.History
}

// TestConstraintsHoldThroughKills takes the number of kills for each database from the variable KILLS.
// The long form adds MariaDB.
func TestConstraintsHoldThroughKills(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		db := postgrestest.Start(t)
		startStaffCopy(t, db, db.URL()).run()
	})

	flavors := []mysqltest.Flavor{mysqltest.MySQL}
	if testrun.Long() {
		flavors = mysqltest.Flavors()
	}
	for _, flavor := range flavors {
		t.Run(string(flavor), func(t *testing.T) {
			db := mysqltest.Start(t, flavor)
			startStaffCopy(t, db, db.URL()).run()
		})
	}
}

func startStaffCopy(t *testing.T, db databaseServer, url string) *staffCopy {
	s := &staffCopy{till: till{newScenario(t, "staff", 0)}, db: db, histories: map[staff.Shape]*staff.History{}}
	script := copySettings
	section, _, _ := strings.Cut(url, ":")
	var tables []string
	for _, shape := range staff.Shapes() {
		s.histories[shape] = staff.New(shape, s.random)
		db.Query(shape.Definition())
		tables = append(tables, shape.Teams(), shape.Users())
		options := ""
		if shape == staff.Strict { // the journal has a trigger on updates
			options = ", 'weir." + section + ".on_cycle' = 'update'"
		}
		script += fmt.Sprintf(copyStatements, shape.Teams(), "name STRING", url, "name", "") + fmt.Sprintf(copyStatements,
			shape.Users(), "mail STRING, boss STRING, team STRING", url, "mail, boss, team", options)
		s.createTopics(1, shape.Teams()+"_in", shape.Users()+"_in")
		s.createTopics(3, shape.Teams(), shape.Users())
	}
	db.Query(staff.Journal(strings.HasPrefix(url, "mysql"), tables...))

	s.start(3, []string{"WEIR__CHECKPOINT__STORE=file://" + s.store()}, s.write(script), "--brokers", s.kafka.Brokers()[0])
	return s
}

func (s *staffCopy) run() {
	s.send()
	s.awaitEqual()
	for range testrun.Number(s.t, "KILLS", 3) {
		for range 2 + s.random.IntN(4) {
			s.send()
			s.pause(400)
		}
		programs.Restart(s.t, s.victim())
		s.send()
		s.awaitEqual()
	}
	for _, shape := range staff.Shapes() {
		s.checkJournal(shape.Teams())
		s.checkJournal(shape.Users())
	}
	s.checkLastingConflict()
}

func (s *staffCopy) send() {
	for _, shape := range staff.Shapes() {
		records := map[string][]kafkatest.Record{}
		for range 40 {
			c := s.histories[shape].Next()
			records[c.Table] = append(records[c.Table], kafkatest.Record{Key: []byte(c.Key), Value: c.Value})
		}
		for table := range records {
			s.produce(table+"_in", records[table]...)
		}
	}
}

func (s *staffCopy) awaitEqual() {
	for shape, history := range s.histories {
		query, want := history.Rows()
		s.until("the rows of the shape "+string(shape), func() error {
			if got := s.db.Query(query); !slices.Equal(got, want) {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
}

// checkJournal compares the deletes of each row with the checkpoints at which it was gone. The topic has a
// tombstone that is not provisional for each of those.
func (s *staffCopy) checkJournal(table string) {
	gone, returned := map[string]int{}, 0
	for _, r := range s.committed(table) {
		switch written := (&record.Record{Value: r.Value, Headers: r.Headers}); {
		case deletion.IsProvisional(written, s.topic(table)):
			returned++
		case r.Value == nil:
			gone[string(r.Key)]++
			returned--
		}
	}
	if returned <= 0 {
		s.t.Errorf("no row of %s has returned within its checkpoint", table)
	}

	deleted := 0
	events := s.db.Query("SELECT id, event, count(*) FROM journal WHERE of_table = '" + table + "' GROUP BY 1, 2")
	for _, line := range events {
		row := strings.Split(line, "|")
		n, err := strconv.Atoi(row[2])
		s.must(err)
		if row[1] != "delete" || n > gone[row[0]] {
			s.t.Errorf("%s: the journal has %s, but the row was gone at %d checkpoints", table, line, gone[row[0]])
		}
		deleted += n
	}
	s.t.Logf("%s: %d rows have returned within their checkpoint; %d deletes", table, returned, deleted)
}

// checkLastingConflict sends a user whose team comes only after the verdict has named the conflict.
func (s *staffCopy) checkLastingConflict() {
	send := func(table, key, value string) {
		s.produce(table+"_in", kafkatest.Record{Key: []byte(key), Value: []byte(value)})
	}
	awaitVerdict := func(what string, isWanted func(*jobstatus.Verdict) bool) {
		s.until(what, func() error {
			status, err := (&member{http: s.addresses[0]}).status(context.Background())
			if err == nil && (status.Verdict == nil || !isWanted(status.Verdict)) {
				err = fmt.Errorf("the verdict is %+v", status.Verdict)
			}
			return err
		})
	}

	send(staff.Ordered.Users(), "early", `{"id":"early","mail":"early","team":"late"}`)
	awaitVerdict("the conflict in the verdict", func(v *jobstatus.Verdict) bool {
		return v.Kind == jobstatus.VerdictSinkBlocked && strings.Contains(v.Findings[0].Text, `key "early"`) &&
			strings.Contains(v.Findings[0].Text, staff.Ordered.Users()+"_")
	})
	send(staff.Ordered.Teams(), "late", `{"id":"late"}`)
	s.db.Await("SELECT team FROM "+staff.Ordered.Users()+" WHERE id = 'early'", "late")
	awaitVerdict("the end of the conflict", func(v *jobstatus.Verdict) bool {
		return v.Kind != jobstatus.VerdictSinkBlocked
	})
}

// TestConflictsCostNothing locks the table of the parents, as a slow CREATE INDEX does, for longer than a
// conflict takes to become lasting. Meanwhile two rows swap their ranks, in a table whose trigger would act
// on a temporary rank.
func TestConflictsCostNothing(t *testing.T) {
	t.Parallel()
	db := postgrestest.Start(t)
	db.Query(`CREATE TABLE teams (id text PRIMARY KEY, version int, name text);
		CREATE TABLE users (id text PRIMARY KEY, version int, team text REFERENCES teams);
		CREATE TABLE ranks (id text PRIMARY KEY, version int, n int NOT NULL CONSTRAINT one_n UNIQUE, own int DEFAULT 0);
		INSERT INTO ranks VALUES ('a', 0, 1, 7), ('b', 0, 2, 7);
		CREATE FUNCTION unrank() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.own = 0; RETURN NEW; END $$;
		CREATE TRIGGER unranked BEFORE UPDATE ON ranks FOR EACH ROW WHEN (NEW.n NOT IN (1, 2)) EXECUTE FUNCTION unrank();
		` + staff.Journal(false, "ranks"))
	s := till{newScenario(t, "lock", 0)}
	s.patience += time.Minute // a sink with a table of rejects reports a conflict only then
	script := copySettings + fmt.Sprintf(copyStatements, "teams", "name STRING", db.URL(), "name", "") +
		fmt.Sprintf(copyStatements, "users", "team STRING", db.URL(), "team", ", 'weir.postgres.rejects' = 'rejects'") +
		fmt.Sprintf(copyStatements, "ranks", "n INT", db.URL(), "n", "")
	s.createTopics(1, "teams_in", "users_in", "ranks_in")
	s.createTopics(3, "teams", "users", "ranks")
	s.start(3, []string{"WEIR__CHECKPOINT__STORE=file://" + s.store()}, s.write(script), "--brokers", s.kafka.Brokers()[0])
	send := func(table, id, fields string) {
		s.produce(table+"_in", kafkatest.Record{Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,%s}`, id, fields)})
	}
	awaitStatus := func(what string, isWanted func(jobstatus.Status) bool) {
		s.until(what, func() error {
			status, err := (&member{http: s.addresses[0]}).status(context.Background())
			if err == nil && (status.Verdict == nil || !isWanted(status)) {
				err = fmt.Errorf("the verdict is %+v, with %+v", status.Verdict, status.Deliveries)
			}
			return err
		})
	}
	verdictHas := func(text string) func(jobstatus.Status) bool {
		return func(status jobstatus.Status) bool {
			return status.Verdict.Kind == jobstatus.VerdictSinkBlocked && strings.Contains(status.Verdict.Findings[0].Text, text)
		}
	}

	send("teams", "first", `"name":"x"`)
	db.Await("SELECT id FROM teams", "first")
	index := db.Connect()
	s.must(index.Exec(t.Context(), "BEGIN; CREATE INDEX ON teams (name)").Close())
	for i := range 20 {
		send("teams", fmt.Sprint("t", i), `"name":"x"`)
		send("users", fmt.Sprint("u", i), fmt.Sprintf(`"team":"t%d"`, i))
	}
	send("users", "orphan", `"team":"none"`)
	send("ranks", "a", `"n":2`)
	send("ranks", "b", `"n":1`)

	db.Await("SELECT count(*) FROM weir_offsets WHERE table_name = 'users' AND topic LIKE '%/%'", "21")
	lasting := func(d jobstatus.Delivery) bool { return d.Sink == "users" && d.Error != "" }
	awaitStatus("a lasting conflict of a user", func(status jobstatus.Status) bool {
		return slices.ContainsFunc(status.Deliveries, lasting)
	})
	s.must(index.Exec(t.Context(), "COMMIT").Close())
	db.Await("SELECT count(*) FROM users UNION ALL SELECT count(*) FROM rejects", "20", "1")

	awaitStatus("the number of the changes", verdictHas("2 changes stay parked"))
	awaitStatus("the remedy", verdictHas("make the constraint DEFERRABLE"))
	db.Query("ALTER TABLE ranks DROP CONSTRAINT one_n, ADD UNIQUE (n) DEFERRABLE")
	db.Await("SELECT id, n, own FROM ranks ORDER BY id", "a|2|7", "b|1|7")
	awaitStatus("the end of the conflict", func(status jobstatus.Status) bool { return !verdictHas("")(status) })
}
