package serve

import (
	"context"
	"iter"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/remote/viewclient"
	"github.com/weirstream/weir/record"
)

// hangingDecoder stops a follower at row b without an error, as a silent broker does.
type hangingDecoder struct{ until context.Context }

func (d hangingDecoder) Decode(ctx context.Context, r *record.Record) (viewdef.Change, error) {
	if string(r.Key) == "b" {
		<-d.until.Done()
	}
	return decoder{}.Decode(ctx, r)
}

func clientOf(instances ...*instance) *viewclient.View[row] {
	var urls []string
	for _, in := range instances {
		urls = append(urls, strings.TrimSuffix(in.url, root))
	}
	o := viewclient.Options{URL: strings.Join(urls, ","), Logger: slog.New(slog.DiscardHandler)}
	return viewclient.NewView[row]("v", o)
}

func TestClientsLeaveAnInstanceThatIsBehind(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	j := newJob(t)
	healthy, stuck := j.instance(), j.instance(func(o *Options) {
		o.Views[0].NewDecoder = func() viewdef.Decoder { return hangingDecoder{t.Context()} }
	})
	first := j.commit(row{ID: "a", N: 1})
	healthy.reach(first)
	stuck.reach(first)
	next, stop := iter.Pull2(clientOf(stuck, healthy).Follow(ctx, nil, ""))
	defer stop()
	if _, err, _ := next(); err != nil {
		t.Fatal(err)
	}

	second := j.commit(row{ID: "b", N: 1})
	healthy.reach(second)
	stuck.known.Store(second)
	read := func(v *viewclient.View[row], least, want uint64) {
		t.Helper()
		got, err := v.Get(ctx, "a", viewclient.MinCheckpoint(least), viewclient.WaitAtMost(time.Minute))
		if err != nil || got.Checkpoint != want {
			t.Fatalf("a read gives checkpoint %d and %v, want %d", got.Checkpoint, err, want)
		}
	}
	read(clientOf(stuck, healthy), 2, 2)

	both, alone := clientOf(stuck, healthy), clientOf(stuck)
	read(both, 0, 1)
	read(both, 0, 2)
	read(alone, 0, 1)
	read(alone, 0, 1)

	if u, err, _ := next(); err != nil || u.Reset || u.Checkpoint != 2 || len(u.Changes) != 1 {
		t.Errorf("the follower gets %+v and %v", u, err)
	}
}
