package advice

import (
	"crypto/rand"
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

func TestAFullCheckpointStore(t *testing.T) {
	const size = 4 << 20
	store := t.TempDir()
	testrun.Require(t, "CAP_SYS_ADMIN to mount a tmpfs", syscall.Mount("tmpfs", store, "tmpfs", 0, "size=4m"))
	t.Cleanup(func() { must(t, syscall.Unmount(store, 0)) })

	follow(t, "Checkpoints do not complete", func(u *user, entry text) {
		u.set("checkpoint.store", "file://"+store)
		for range 200 { // the savepoint gets larger than a checkpoint with one order
			var name string
			for range 40 {
				name += rand.Text()
			}
			u.order(name, 1)
		}
		u.begin()
		u.run("weir savepoint create job.sql old")

		if err := os.WriteFile(store+"/filler", make([]byte, size), 0o600); !errors.Is(err, syscall.ENOSPC) {
			u.t.Fatalf("filling the store: %v", err)
		}
		u.order("ann", 1)
		u.awaitStatus("no space left")

		u.run(entry.code("weir savepoint delete") + " job.sql old")
		u.finish()
	})
}
