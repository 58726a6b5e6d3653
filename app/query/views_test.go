package query

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/internal/remote/viewclient"
)

// changingJob has the views typed, open and cut. Each has one row, whose n counts the downloads.
func changingJob(t *testing.T) Options {
	var downloads atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.Header.Get("Accept"))
		name := path.Base(r.URL.Path)
		if name == "views" {
			fmt.Fprint(w, `{"views":[{"name":"typed","aliases":["alias"],"columns":[{"name":"n","type":"INT"}]},
				{"name":"open","open":true,"columns":[{"name":"d","type":"DECIMAL(30,2)"}]},
				{"name":"cut","columns":[{"name":"n","type":"INT"}]}]}`)
			return
		}

		row := fmt.Sprintf(`{"n":%d,"d":12345678901234567890.10}`, downloads.Add(1))
		fmt.Fprintf(w, "event: changes\ndata: %s\n\n", `{"changes":[{"key":[1],"row":`+row+`}]}`)
		if name != "cut" {
			fmt.Fprintf(w, "event: checkpoint\ndata: %s\n\n", `{"checkpoint":7,"age_ms":90000,"incomplete":"trimmed"}`)
		}
	}))
	t.Cleanup(server.Close)
	return Options{Job: viewclient.NewClient(viewclient.Options{URL: server.URL})}
}

func TestViewsOfAJob(t *testing.T) {
	for script, want := range map[string]string{
		"SELECT n FROM typed UNION ALL SELECT n FROM alias": "{\"n\":1}\n{\"n\":1}\n",
		"SELECT COUNT(*) c FROM typed WHERE n > 1":          `{"c":0}`,
		"SELECT * FROM `open`":                              `{"n":1,"d":12345678901234567890.10}`,
		"SELECT COUNT(*) FROM cut":                          "error: reading view cut: no connection to the job",
		"SELECT n FROM typed":                               "warning: view typed may be incomplete: trimmed",
		"SELECT n FROM alias":                               "checkpoint 7, which is 1m30s old",
		"SELECT n FROM typde":                               "query:1:15: the job has no view typde",
	} {
		wantFinal(t, changingJob(t), script, want)
	}
}

func TestARefusedTokenNamesTheFlag(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"reason":"unauthorized","error":"send a header"}`, http.StatusUnauthorized)
	}))
	defer server.Close()
	wantFinal(t, Options{Job: viewclient.NewClient(viewclient.Options{URL: server.URL})}, "SELECT 1", "--token-file")
}
