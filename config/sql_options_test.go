package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
)

func scriptWith(options string) string {
	return "SET pipeline.name=shop; CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', " +
		"'format' = 'json'" + options + "); INSERT INTO t VALUES (1);"
}

func TestPEMTextIsUsedAndNeverShown(t *testing.T) {
	content, err := os.ReadFile(certificate(t))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(content)), "\n")
	line, part := strings.Join(lines, " "), lines[1][40:60]

	for text, valid := range map[string]bool{
		string(content): true, line: true, part: false, strings.ReplaceAll(line, "PRIVATE", "OTHER"): false,
	} {
		options := fmt.Sprintf(", 'properties.ssl.truststore.certificates' = '%s', "+
			"'properties.ssl.keystore.certificate.chain' = '%[1]s', 'properties.ssl.keystore.key' = '%[1]s'", text)
		c, err := Parse("job.sql", []byte(scriptWith(options)), nil)
		if shown := fmt.Sprint(err, c.Settings(), c.Credentials()); (err == nil) != valid || strings.Contains(shown, part) {
			t.Fatal(shown)
		}
		if !valid {
			continue
		}

		client, err := secret.NewClientTLS("kafka.tls", c.Kafka.TLS.CA, c.Kafka.TLS.Cert, c.Kafka.TLS.Key, nil).Config("")
		if err != nil || client.RootCAs == nil || len(client.Certificates) != 1 {
			t.Errorf("the client lacks its certificates: %v", err)
		}
	}
}

func TestTheIntervalOfAScriptFitsItsTransactions(t *testing.T) {
	for options, want := range map[string]time.Duration{
		"": time.Minute, ", 'properties.transaction.timeout.ms' = '3600000'": 10 * time.Minute,
	} {
		c, err := Parse("job.sql", []byte(scriptWith(options)+"SET 'execution.checkpointing.interval' = '10 min'"), nil)
		if err != nil || c.Checkpoint.Interval != want {
			t.Errorf("%q gives %v, %v", options, c.Checkpoint.Interval, err)
		}
	}
}
