package icesink

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

var errBucketDefault = errors.New("the catalog has its own settings for the table's bucket, so new files get the " +
	"bucket's default encryption, while earlier releases gave them that of checkpoint.s3.encryption; " +
	"set the catalog's option s3.sse.type to s3, to kms with the key in s3.sse.key, or to none to accept the default; " +
	"if the catalog's server sends that option, change it there")

// CheckEncryption returns a problem if the sink cannot request the encryption of the table's files,
// or if they lack the job's encryption without the user's choice. If the catalog does not show the
// table, only its options are checked, and unloaded is the cause. It changes nothing.
func (s *Sink) CheckEncryption(ctx context.Context) (problem, unloaded error) {
	loaded, unloaded := s.client.Catalog.Load(ctx)
	if unloaded != nil {
		return s.checkEncryptionAt("s3://", s.Target.Catalog.Options), unloaded
	}
	t := table.Table{Table: loaded.Metadata}
	for _, dir := range []string{t.DataDir() + "/", t.MetadataDir() + "/"} {
		problem = cmp.Or(problem, s.checkEncryptionAt(dir, loaded.SettingsFor(dir)))
	}
	return problem, nil
}

func (s *Sink) checkEncryptionAt(location string, settings map[string]string) error {
	lacks, err := s.Access.LacksEncryption(location, settings)
	if err == nil && lacks && !strings.EqualFold(s.Target.Catalog.Options[iceberg.S3SSEType], "none") {
		return errBucketDefault
	}
	return err
}
