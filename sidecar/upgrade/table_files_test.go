package upgrade

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

func TestAnUpgradeFindsAStoredTableThatItCannotRead(t *testing.T) {
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	job := new(Job)
	if job.Catalog, err = checkpoint.NewCatalog(store, "shop"); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{"unmarked": "a\x00\n\x00", "marked": "\xff\xfea\x00", "plain": "a\n"} {
		blob, err := job.Catalog.Put(t.Context(), name, []byte(content))
		if err != nil {
			t.Fatal(err)
		}
		u := &Upgrade{job: job, last: &checkpoint.Manifest{TableFiles: []checkpoint.TableFile{{Source: "s", Blob: blob}}}}
		u.Comparison = new(ops.Comparison)
		if err := u.checkTableFiles(t.Context()); err != nil || (u.Comparison.Refusals != nil) != (name == "unmarked") {
			t.Errorf("%s: got the error %v and the refusals %v", name, err, u.Comparison.Refusals)
		}
	}
}
