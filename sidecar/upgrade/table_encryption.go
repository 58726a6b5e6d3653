package upgrade

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icesink"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Releases up to plan version 5 give the files of an Iceberg table the encryption of the checkpoints,
// also if the catalog supplies the login to the bucket. After the roll, such files would silently get
// the bucket's default. Those releases also ignore an encryption of the catalog that they do not know.

// catalogPatience limits the wait for one Iceberg catalog.
const catalogPatience = 10 * time.Second

// checkTableEncryption adds a refusal for each such table. If a catalog does not show its table and
// the options do not decide, it adds only a warning, because this host need not reach the catalog.
func (u *Upgrade) checkTableEncryption(ctx context.Context) error {
	for _, sink := range u.job.Settings.Graph.ReadingBack() {
		if topology.DestinationOf(sink).Key == "iceberg" {
			u.checkEncryptionOf(ctx, sink)
		}
	}
	return nil
}

func (u *Upgrade) checkEncryptionOf(ctx context.Context, sink *topology.SinkNode) {
	ctx, cancel := context.WithTimeout(ctx, catalogPatience)
	defer cancel()
	to := u.job.OpenDestination(sink).(*icesink.Sink)
	defer to.Close()

	switch problem, unloaded := to.CheckEncryption(ctx); {
	case problem != nil:
		u.refuse(&RefusedError{fmt.Sprintf("sink %s: %v", sink.Name, problem)})
	case unloaded != nil && to.Access.Encrypts() && to.Target.Catalog.Options[iceberg.S3SSEType] == "":
		u.Comparison.Changes = append(u.Comparison.Changes, topology.Change{
			Operator: sink.Name, Fate: verb.Kept, Warning: true,
			Reason: fmt.Sprintf("if its catalog vends credentials, the table's new files get the bucket's default "+
				"encryption in place of checkpoint.s3.encryption; in that case, set the catalog's options s3.sse.type "+
				"and s3.sse.key; this command cannot tell, because %v", unloaded),
		})
	}
}
