package status_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
)

func TestStatusShowsAConfigurationProblem(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	var stats service.Stats
	client := service.NewClient(service.Endpoint{URL: server.URL}, 1, &stats)
	defer client.Close()
	//nolint:errorlint // not wrapped
	cause, _ := client.Post(t.Context(),
		&service.Call{Entries: []service.Entry{{Events: make([]service.Event, 3)}}}).(*service.Error)
	stats.SetUnavailable(cause)
	stats.Retried()

	show := func() string {
		follower := jobstatus.Status{Identity: jobstatus.Identity{Instance: "weir-1"}}
		status.AddService(&follower, "totals", &stats)
		job := jobstatus.Status{Members: []jobstatus.Member{{Instance: "weir-0"}, {Instance: "weir-1"}}}
		job.AddShare(&follower)
		var b strings.Builder
		if err := render.Status(&b, render.Screen{}, job, nil); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	for _, want := range []string{
		`service +totals: configuration problem at weir-1 for \w+: status 404 Not Found \(check the path in url\)`,
		`retries +service of totals × 1\n`,
		`totals +1 +3 +3\.0 +\S+s +1 +misconfigured × 1\n`,
	} {
		if text := show(); !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("no match for %s in:\n%s", want, text)
		}
	}
	stats.SetAvailable()
	if strings.Contains(show(), "configuration problem") {
		t.Error("the outage is shown after its end")
	}
}

func TestOutageLogIsRateLimited(t *testing.T) {
	var text strings.Builder
	log := status.NewOutageLog(slog.New(slog.NewTextHandler(&text, nil)))
	now := time.Now()
	observe := func(seconds int, down func(second int) bool) (warnings, recoveries int) {
		text.Reset()
		for i := range seconds {
			s := jobstatus.Service{Operator: "totals"}
			if down(i) {
				s.Outages = []jobstatus.Outage{{Kind: jobstatus.CallNotNow, Error: "status 503"}}
			}
			now = now.Add(time.Second)
			log.Observe([]jobstatus.Service{s}, now)
		}
		return strings.Count(text.String(), "is unavailable"), strings.Count(text.String(), "available again")
	}
	for _, c := range []struct {
		name                 string
		down                 func(int) bool
		warnings, recoveries int
	}{
		{"available", func(int) bool { return false }, 0, 0},
		{"down for 45 s", func(i int) bool { return i < 45 }, 2, 1},
		{"flapping", func(i int) bool { return i%2 == 0 }, 2, 2},
	} {
		if warnings, recoveries := observe(60, c.down); warnings != c.warnings || recoveries != c.recoveries {
			t.Errorf("%s for a minute: %d warnings and %d recoveries, want %d and %d",
				c.name, warnings, recoveries, c.warnings, c.recoveries)
		}
	}
}
