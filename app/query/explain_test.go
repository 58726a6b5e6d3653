package query

import "testing"

func TestTheURLOfADatabaseMayBeASecret(t *testing.T) {
	if !mayBeSecret("sinks.out.postgres.url", "postgres://db/shop?password=HUSH") ||
		!mayBeSecret("operators.l.lookup.mysql.password", "HUSH") || !mayBeSecret("sinks.out.mysql.password", "HUSH") ||
		!mayBeSecret("sources.in.fill.mysql.password", "HUSH") || mayBeSecret("sinks.out.postgres.table", "t") {
		t.Error("expected that only the URL is hidden")
	}
}
