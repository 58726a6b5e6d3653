package timers

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
)

// The file stands for the state of users, so it is never rewritten. A new form of state gets a further
// file, which WEIR_WRITE_STATE=testdata/FILE writes.
func TestStoredRowsAndTimersContinue(t *testing.T) {
	script := clicks + `CREATE FUNCTION visits(input TABLE) RETURNS TABLE (a INT, b INT) LANGUAGE GO;
		CREATE VIEW on_the_wall AS SELECT * FROM DELAY(TABLE clicks PARTITION BY who, DESCRIPTOR(due));
		CREATE VIEW in_event_time AS SELECT * FROM DELAY(TABLE clicks PARTITION BY who, DESCRIPTOR(due), DESCRIPTOR(ts));
		CREATE VIEW visited AS SELECT * FROM visits(TABLE clicks PARTITION BY who, uid => 'visits');`
	for _, view := range []string{"on_the_wall", "in_event_time", "visited"} {
		script += strings.ReplaceAll("CREATE TABLE @_rows WITH ("+onKafka+"'@') AS SELECT who FROM @;", "@", view)
	}
	j := started(t, script, weir.WithFunc("visits", visits))
	j.send(click{Who: 1, TS: origin, Due: origin.Add(time.Minute)})
	j.send(click{Who: 2, TS: origin, Due: origin.Add(time.Hour)})

	if path := os.Getenv("WEIR_WRITE_STATE"); path != "" {
		j.commit()
		saved, err := j.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
		return
	}

	text, err := os.ReadFile("testdata/state-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	must(t, j.Restore(saved, j.options(script)))
	j.elapse(time.Minute)
	j.finish()
	j.expectValues("on_the_wall", `{"who":1}`)
	j.expectValues("in_event_time", `{"who":1}`, `{"who":2}`)
	j.expectValues("visited", `{"who":1}`, `{"who":2}`)
}
