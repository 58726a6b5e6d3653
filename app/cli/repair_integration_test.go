//go:build integration

package cli

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/s3test"
)

func TestRepairsOnKafka(t *testing.T) {
	t.Run("rollback", func(t *testing.T) { rollBackWrongSums(t, kafkatest.Start(t).Endpoint) })
	t.Run("rebuild", func(t *testing.T) { rebuildAtRandom(t, kafkatest.Start(t).Endpoint, 1) })
}

func TestAHeadStartInS3(t *testing.T) {
	t.Setenv("WEIR__CHECKPOINT__S3__ENDPOINT", s3test.Start(t).URL)
	t.Setenv("WEIR__CHECKPOINT__S3__REGION", s3test.Region)
	t.Setenv("WEIR__CHECKPOINT__S3__ACCESS_KEY", s3test.AccessKey)
	t.Setenv("WEIR__CHECKPOINT__S3__SECRET_KEY", s3test.SecretKey)
	rebuildThrough(t, "SET 'weir.checkpoint.store' = 's3://"+s3test.Bucket+"';")
}
