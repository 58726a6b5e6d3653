package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTracingMistakes(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "")
	for section, want := range map[string]string{
		`{endpoint: "collector:4318"}`:          "tracing.endpoint: is not a valid URL",
		`{endpoint: "https://me:hunter2@host"}`: "tracing.endpoint: contains credentials",
		`{headers: "Authorization: hunter2"}`:   "tracing.headers: entry 1 is not NAME=VALUE",
		`{sample: 1%}`:                          `tracing.sample: "1%" is not a number from 0 to 1`,
		`{sample: NaN}`:                         "is not a number from 0 to 1",
		`{sample: 2}`:                           "is not a number from 0 to 1",
		`{enable: true}`:                        "tracing: there is no collector",
	} {
		c, err := Parse("p.yaml", []byte(counting+"tracing: "+section+"\n"), nil)
		if shown := fmt.Sprint(err, c.Settings()); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(shown, "hunter2") {
			t.Errorf("%s: got %v, want %q and no secret", section, err, want)
		}
	}
}

func TestOnlyTheConfigurationTurnsTracingOn(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://environment/otlp")
	for section, want := range map[string]string{
		`{sample: 1}`:    "off",
		`{enable: true}`: "http://environment/otlp/v1/traces",
		`{enable: false, endpoint: "http://file"}`: "off",
		`{endpoint: "http://file:4318/"}`:          "http://file:4318/v1/traces",
		`{endpoint: "http://file/spans"}`:          "http://file/spans",
	} {
		got := "off"
		o, err := parse(t, counting+"tracing: "+section+"\n").TracingOptions("a", "v1")
		if o != nil {
			got = o.URL
		}
		if got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", section, got, err, want)
		}
	}
}
