package filesink

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/tests/consenttest"
)

type testNotes map[string]string

func (n testNotes) Get(_ context.Context, key string) (string, error) { return n[key], nil }
func (n testNotes) Create(_ context.Context, key, text string) error  { n[key] = text; return nil }
func (n testNotes) Remove(_ context.Context, key string) error        { delete(n, key); return nil }

func TestAnInstanceWithItsOwnDirectoryIsRefused(t *testing.T) {
	r := newRig(t)
	for dir, shared := range map[string]bool{r.dir: true, t.TempDir(): false, newRig(t).dir: false} {
		other := newSink(r.dir)
		other.Notes, other.store = r.sink.Notes, dirStore{dir}
		if _, err := other.Writer(0).(*writer).Resume(t.Context(), at(0), nil); shared != (err == nil) {
			t.Errorf("shared is %t, and the error is %v", shared, err)
		}
	}
}

func TestAConsentCoversOneReplacedDirectory(t *testing.T) {
	r := newRig(t)
	resumeElsewhere := func(accepted []string) error {
		other := newSink(r.dir)
		defer other.Close()
		other.Notes, other.store, other.AcceptLoss = r.sink.Notes, dirStore{t.TempDir()}, accepted
		_, err := other.Writer(0).(*writer).Resume(t.Context(), at(0), nil)
		return err
	}
	accepted := consenttest.Values(t, resumeElsewhere(nil), "--accept-loss=")
	must(t, resumeElsewhere(accepted))
	if resumeElsewhere(accepted) == nil {
		t.Error("the flag has accepted a second directory")
	}
}

func (r *rig) wantMoved() {
	r.t.Helper()
	if _, err := r.Flush(r.t.Context()); !errors.Is(err, destination.ErrMoved) {
		r.t.Fatalf("the roll has ended with %v", err)
	}
}

// vanishingStore is unmounted just before a file is published.
type vanishingStore struct{ dirStore }

func (s vanishingStore) Move(ctx context.Context, from, to string) error {
	return errors.Join(os.Rename(s.root, s.root+".away"), s.dirStore.Move(ctx, from, to))
}

func TestADirectoryThatIsAwayForAWhileMissesNothing(t *testing.T) {
	r := newRig(t)
	other := newSink(r.dir)
	other.Notes, other.store = r.sink.Notes, dirStore{t.TempDir()}
	_, refusal := other.Writer(0).(*writer).Resume(t.Context(), at(0), nil)
	r.sink.AcceptLoss, r.log.store = consenttest.Values(t, refusal, "--accept-loss="), vanishingStore{dirStore{r.dir}}
	must(t, r.put("a", "{}"))
	r.wantMoved()
	if _, err := r.Resume(t.Context(), at(0), nil); err == nil {
		t.Fatal("the writer has resumed without its directory")
	}
	must(t, os.Rename(r.dir+".away", r.dir))
	r.resumeAt(1)
	r.want(map[string]string{"k=a": "{}\n"})
}

func TestARestoredDirectoryCatchesUp(t *testing.T) {
	r := newRig(t)
	must(t, errors.Join(os.CopyFS(r.dir+".backup", os.DirFS(r.dir)), r.put("a", "{}")))
	r.pass(time.Minute)
	must(t, errors.Join(os.RemoveAll(r.dir), os.Rename(r.dir+".backup", r.dir), r.put("b", "{}")))
	r.wantMoved()
	r.resumeAt(0)
}
