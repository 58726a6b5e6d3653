package iceberg

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestOptionsAreRefusedByNameWithoutTheirValues(t *testing.T) {
	const secret = "hunter2"
	for option, want := range map[string]string{
		Token: "", "header.X-Tenant": "", "header.a b": "header.a b is not a valid", "s3.acl": "s3.acl is not",
		AuthType: "must be none or", TokenURI: "must be a URL", S3Secret: "belong together", S3SSEKey: "has no effect",
	} {
		err := Catalog{URI: "https://lake.test", Options: map[string]string{option: secret}}.Check()
		wantError(t, err, want)
		if err != nil && strings.Contains(err.Error(), secret) {
			t.Errorf("the error shows the value: %v", err)
		}
	}
	wantError(t, Catalog{URI: "https://me:" + secret + "@lake.test"}.Check(), "uri must not hold")
}

func TestCheckFields(t *testing.T) {
	one := func(of schema.Type) []schema.Field { return []schema.Field{{Name: "a", Type: &of}} }
	text := one(schema.Type{Kind: schema.String})
	for want, target := range map[string]Target{
		"":                      {Fields: text, Key: []string{"a"}, PartitionBy: []Partition{{"a", "bucket[4]"}}},
		"a[] has no known type": {Fields: one(schema.Type{Kind: schema.List})},
		"a needs a precision":   {Fields: one(schema.Type{Kind: schema.Decimal, Precision: 39})},
		"a has nanoseconds":     {Fields: one(schema.Type{Kind: schema.Timestamp, Scale: 9})},
		"not allow in a key":    {Fields: one(schema.Type{Kind: schema.Float}), Key: []string{"a"}},
		"day does not take":     {Fields: text, PartitionBy: []Partition{{"a", "day"}}},
		"bucket[0] is unknown":  {Fields: text, PartitionBy: []Partition{{"a", "bucket[0]"}}},
	} {
		wantError(t, target.CheckFields(), want)
	}
}
