//go:build integration

package compat

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/released/internal/fixture"
)

// sqlStateKinds returns the kinds of state that a script must have.
func sqlStateKinds(script string) []string {
	special := map[string][]string{
		"settings": {"stage.order"},
		"fourth":   {"last_row", "lookup", "sessions", "window_rows", "apply", "map_once"},
		"fifth":    {"stage.order"},
		"seventh":  {"foreign key join"},
		"eighth":   {starKind},
		"ninth":    {}, // a lookup for a stream has no state, and the script covers its plan
	}
	if kinds, ok := special[script]; ok {
		return kinds
	}

	notInSQL := []string{"process", "call", "top in form 2", "primary key join"}
	elsewhere := slices.Concat(notInSQL, special["settings"], special["fourth"])
	return slices.DeleteFunc(stateKinds(), func(kind string) bool { return slices.Contains(elsewhere, kind) })
}

// TestSQLJobsContinue passes running SQL jobs from the release to the current binary, and back through
// the savepoint. The results must be those of a run of the release that was never interrupted.
func TestSQLJobsContinue(t *testing.T) {
	t.Parallel()
	forEach(t, sqlReleases, func(t *testing.T, r *release) {
		for _, script := range r.scripts() {
			t.Run(script, func(t *testing.T) {
				t.Parallel()
				testSQL(t, r, script)
			})
		}
	})
}

// sqlTest has what the runs of one script share.
type sqlTest struct {
	t                 *testing.T
	release           *release
	released, current *tree
	script            string
	// values replace the names of servers in the script.
	values map[string]string
	parts  []sqlPart
	// whole is the uninterrupted run.
	whole *sqlJob
}

func testSQL(t *testing.T, r *release, script string) {
	s := &sqlTest{t: t, release: r, script: script, values: r.scriptValues(t, script), parts: newSQLInput().all()}
	s.released, s.current = r.trees(t)
	s.whole = s.newJob()
	s.whole.process(s.released, s.parts...)

	j := s.newJob()
	s.restart("the script", j)
	stored := j.storedKinds(s.released, "released")
	if r == newest {
		r.reject(t, uncoveredState(sqlStateKinds(script), stored, "testdata/sql"))
	}

	s.restart("the file of EXPLAIN", s.newExplainedJob())
	if r == newest {
		s.roll("the script", s.newJob())
		s.roll("the file of EXPLAIN", s.newExplainedJob())
	}
}

// scriptValues starts the servers of a script, and returns the value of each of its variables.
func (r *release) scriptValues(t *testing.T, script string) map[string]string {
	values := startServers(t, script)
	for name, list := range map[string][]*release{
		"SINCE_FOURTH": sinceFourth, "SINCE_SIXTH": sinceSixth,
	} {
		if !slices.Contains(list, r) {
			values[name] = "--"
		}
	}
	values["FIRST_ROW_TTL"] = r.firstRowTTL()
	return values
}

// firstRowTTL returns the TTL of the query "earliest". Since the sixth release, a stored row has two
// times. If only one of them is a TTL before an order, the result depends on when the row is removed.
// The input has such an order for 6 hours, and none for 380 minutes.
func (r *release) firstRowTTL() string {
	if slices.Contains(sinceSixth, r) {
		return "380 min"
	}
	return "6 h"
}

func (s *sqlTest) newJob() *sqlJob {
	return newSQLJob(s.t, s.released, s.script, s.values)
}

func (s *sqlTest) newExplainedJob() *sqlJob {
	j := s.newJob()
	j.file = j.explained
	return j
}

// restart runs one instance: the release until it is killed, the current binary, and the release
// again from the savepoint of the upgrade.
// The savepoint "released" has the state after the first part.
func (s *sqlTest) restart(what string, j *sqlJob) {
	s.t.Logf("restarting %s", what)
	p := j.process(s.released, s.parts[0])
	j.saveAllKinds(s.released, "released")
	must(s.t, p.Kill())

	j.killAt(s.current, s.release.midUpgrade())
	atUpgrade := j.written()
	p = j.process(s.current, s.parts[1:]...)
	s.awaitResults("restart of "+what, j, nil)
	p.stop()
	if !s.release.isOutdated() {
		return
	}

	j.ignoreWritten()
	p = j.start(s.released, j.listen, nil, j.rollbackFlags(s.current)...)
	s.awaitResults("way back of "+what, j, atUpgrade)
	must(s.t, p.Kill())
}

const instances, majority = 3, 2

// rebalanced reports whether no instance waits for subtasks. One of another version is a spare.
func rebalanced(s jobstatus.Status) bool {
	waits := func(m jobstatus.Member) bool { return len(m.Subtasks) == 0 && m.Revision == s.Revision }
	return len(s.Members) == instances && !slices.ContainsFunc(s.Members, waits)
}

// roll replaces the instances one at a time, and then restarts one. Each step gets a
// part of the input.
func (s *sqlTest) roll(what string, j *sqlJob) {
	c := newCluster(j.job)
	j.produce(s.parts[0])
	for i := range instances {
		c.startMember(i, s.released)
	}
	c.awaitInput(c.members[c.awaitProgress()])

	for step, part := range s.parts[1:] {
		s.t.Logf("rolling %s, step %d", what, step+1)
		i := step % instances
		c.members[i].stop()
		c.startMember(i, s.current)
		c.awaitStatus(i, "the replaced instance", rebalanced)
		j.produce(part)
		c.awaitInput(c.members[i])
	}

	s.awaitResults("roll of "+what, j, nil)
	for _, m := range c.members {
		must(s.t, m.Kill())
	}
}

// awaitResults waits until a running job has the results of the uninterrupted run.
func (s *sqlTest) awaitResults(run string, j *sqlJob, earlier sqlPart) {
	s.t.Helper()
	j.kafka.Until("the results of the uninterrupted run", func(context.Context) error {
		want := s.whole.results(nil)
		return errors.Join(j.complete(want), want.Compare(run, j.results(earlier)))
	})
}

// recordScript stores a script after the first part of its input.
func recordScript(t *testing.T, r *release, script string) {
	released, values, parts := r.build(t), r.scriptValues(t, script), newSQLInput().all()
	j := newSQLJob(t, released, script, values)
	rec := newRecording(r, released, j.job, j.broker, j.topics()...)
	rec.places.Service, rec.places.Registry = values["SERVICE"], values["REGISTRY"]
	name := "sql-" + script
	if url := values["DATABASE"]; url != "" {
		rec.usePostgres(url, nil)
		name = "postgres-" + name
	}

	p := j.process(released, parts[0])
	j.saveAllKinds(released, "released")
	if r == newest {
		r.reject(t, uncoveredState(sqlStateKinds(script), j.storedKinds(released, "released"), "testdata/sql"))
	}
	released.run(t, "savepoint", "delete", j.file, "released")
	f := rec.snapshot(p)
	f.Schemas = inputSchemas
	for path, content := range fixture.ReadFiles(t, "testdata/weights") {
		f.Files["testdata/weights/"+path] = content
	}

	j.produce(parts[1:]...)
	want := rec.settle(p)
	must(t, j.complete(want))
	rec.addStep(f, want)
	must(t, p.Kill())
	rec.save(name, f)
}
