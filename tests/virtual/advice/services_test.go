package advice

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
)

// function is a service at the path /worth that returns its argument after a second.
type function struct{ down atomic.Bool }

// callFunction passes each amount through a function with further options.
func (u *user) callFunction(options string) *function {
	f := new(function)
	routes := http.NewServeMux()
	routes.Handle("/worth", servicetest.Service{
		Func: func(in *servicetest.Invocation) error {
			var arguments map[string]int
			err := json.Unmarshal(in.Value, &arguments)
			in.Results = append(in.Results, servicetest.Result{Value: arguments["amount"]})
			return err
		},
		Intercept: func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) bool {
			time.Sleep(time.Second)
			down := f.down.Load()
			if down {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return down
		},
	})
	u.edit("INSERT", fmt.Sprintf("CREATE FUNCTION worth(amount INT) RETURNS INT WITH ('url' = '%s/worth'%s);\nINSERT",
		virtual.Serve(u.t, routes).URL, options))
	u.edit("SUM(amount)", "SUM(worth(amount))")
	return f
}

func TestAServiceThatIsDown(t *testing.T) {
	follow(t, "A service is unavailable", func(u *user, entry text) {
		function := u.callFunction("")
		u.begin()
		function.down.Store(true)
		u.order("ann", 1)
		u.awaitStatus("has been unavailable").says("The service of totals")

		entry.says("fix the service")
		function.down.Store(false)
		u.finishHealthy()
	})
}

func TestAServiceWithAWrongURL(t *testing.T) {
	follow(t, "A service is unavailable", func(u *user, entry text) {
		u.callFunction("")
		u.edit("/worth'", "/wroth'")
		u.order("ann", 1)
		u.job = u.start(runJob)
		u.awaitStatus(entry.code("configuration problem"))

		entry.says("correct the `url`", "and restart")
		u.edit("/wroth'", "/worth'")
		u.restart()
		u.finishHealthy()
	})
}

// With one order in each call, the backlog would take more than twice the patience.
func TestASlowService(t *testing.T) {
	follow(t, "The job falls behind", func(u *user, entry text) {
		u.callFunction(", 'lanes' = '1', 'batch' = '1'")
		for n := range 500 {
			u.order(fmt.Sprint("customer", n%10), n)
		}
		u.job = u.start(runJob)
		line := entry.find("Read the `(\\w+)` line of `weir status`")
		option := u.awaitStatus("waits for its service").says(line).find(`or raise (\w+)`)

		u.edit("'"+option+"' = '1'", "'"+option+"' = '100'")
		u.restart()
		u.finishHealthy()
	})
}
