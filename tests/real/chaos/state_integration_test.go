//go:build integration

package chaos

import (
	"context"
	bigendian "encoding/binary"
	"errors"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/s3test"
)

// judgeState compares the state in the last checkpoint of a job that has ended with the fold of the
// check, key by key. All that was fed is in that checkpoint.
func (b *bed) judgeState() {
	b.t.Helper()
	catalog, m, err := b.lastCheckpoint(context.Background())
	b.must(err)
	kinds := map[string]int{}
	for _, file := range m.Blobs() {
		kinds[filepath.Ext(file.Name)]++
	}
	b.t.Logf("checkpoint %d has the files %v", m.Checkpoint, kinds)
	for operator, branch := range map[string]verify.Branch{b.perUser: verify.ByUser, "per_page": verify.ByPage} {
		if b.Light && branch != verify.ByUser {
			continue
		}
		b.compareState(catalog, m, operator, b.checker.Totals(branch))
	}
}

// lastCheckpoint reads the newest one that there is.
func (b *bed) lastCheckpoint(ctx context.Context) (*checkpoint.Catalog, *checkpoint.Manifest, error) {
	store, err := checkpoint.OpenToRead(b.store())
	if err != nil {
		return nil, nil, err
	}
	catalog, err := checkpoint.NewCatalog(store, b.Job)
	if err != nil {
		return nil, nil, err
	}
	b.t.Cleanup(catalog.Close)
	m, err := newestManifest(ctx, catalog)
	return catalog, m, err
}

func newestManifest(ctx context.Context, catalog *checkpoint.Catalog) (*checkpoint.Manifest, error) {
	list, err := catalog.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, errors.New("no checkpoint is left")
	}
	return catalog.Read(ctx, list[0].Location, "")
}

// store is where the checkpoints are.
func (b *bed) store() checkpoint.Location {
	if b.Cloud != nil {
		return checkpoint.Location{Cloud: new(b.Cloud.Location(b.Job))}
	}
	if b.S3 == "" && b.KafkaStore {
		topic := &kafkastore.Options{Topic: b.Job + "-weir-checkpoints"}
		topic.Connection.Brokers = b.kafka.Brokers()
		return checkpoint.Location{Kafka: topic}
	}
	if b.S3 == "" {
		return checkpoint.Location{Dir: filepath.Join(b.Dir, "checkpoints")}
	}
	return checkpoint.Location{S3: &s3store.S3Options{
		Bucket: s3test.Bucket, Prefix: b.Job, Endpoint: b.S3, Silence: recovery,
		Credentials: s3store.S3Credentials{AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey},
	}}
}

// sumAt is the place of the low 64 bits of a sum that follows a count, in state form 3.
const sumAt = 32

func (b *bed) compareState(
	catalog *checkpoint.Catalog, m *checkpoint.Manifest, operator string, want map[string]verify.Total,
) {
	b.t.Helper()
	handles := slices.DeleteFunc(slices.Clone(m.States), func(h record.StateHandle) bool { return h.Operator != operator })
	o := statestore.Options{Dir: b.t.TempDir(), Groups: m.Groups, Operator: operator, Run: "judge"}
	s, err := statestore.Open(context.Background(), o, handles, catalog, nil)
	b.must(err)
	defer func() { b.must(s.Close()) }()
	values, err := s.Table("values")
	b.must(err)
	for key, total := range want {
		acc, found, err := values.Get(record.GroupOf([]byte(key), m.Groups), []byte(key))
		b.must(err)
		if !found || len(acc) < sumAt+8 {
			b.t.Errorf("checkpoint %d: %s has no state of %s, want %d views", m.Checkpoint, operator, key, total.Views)
			continue
		}
		views, time := int64(bigendian.BigEndian.Uint64(acc)), int64(bigendian.BigEndian.Uint64(acc[sumAt:]))
		if views != total.Views || time != total.Time {
			b.t.Errorf("checkpoint %d: the state of %s in %s is %d views of %d ms, want %d of %d",
				m.Checkpoint, key, operator, views, time,
				total.Views, total.Time)
		}
	}
	b.t.Logf("checkpoint %d: the state of %s is compared for %d keys", m.Checkpoint, operator, len(want))
}
