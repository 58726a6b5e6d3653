package connector

import (
	"testing"

	"github.com/weirstream/weir/sql/syntax"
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

func TestASettingWithoutItsPrefixGetsAdvice(t *testing.T) {
	var report syntax.Report
	ParseSession([]syntax.Option{{Key: "kafka.brokers", Value: "broker:9092"}}, &report)
	const want = "unknown option 'kafka.brokers'; a setting of Weir begins with 'weir.'"
	if len(report.Errors) != 1 || report.Errors[0].Message != want {
		t.Errorf("got the errors %v, want %s", report.Errors, want)
	}
}
