package connector

import (
	"testing"

	"github.com/weirstream/weir/internal/sql/syntax"
)

func TestAMisplacedSettingOfSecurityOrStorageIsNotIgnored(t *testing.T) {
	for key, refused := range map[string]bool{
		"kafka.tls.enable": true, "properties.security.protocol": true, "checkpoint.store": true, "http.token": true,
		"weir.kafka.tls.enable": false, "io.tmp.dirs": false,
	} {
		var report syntax.Report
		ParseSession([]syntax.Option{{Key: key, Value: "true"}}, &report)
		if (len(report.Errors) > 0) != refused {
			t.Errorf("%s gives the errors %v", key, report.Errors)
		}
	}
}
