package types

import "testing"

func TestOnlyTypesOfOneFamilyHaveACommonType(t *testing.T) {
	families := map[Kind]string{
		Boolean: "boolean", String: "text", Date: "time", Timestamp: "time", TimestampLTZ: "time",
		Bytes: "bytes", Time: "time of day", Millis: "duration", Months: "period",
		TinyInt: "number", SmallInt: "number", Int: "number", BigInt: "number", Decimal: "number", Double: "number",
	}
	for a := Boolean; a <= Row; a++ {
		for b := Boolean; b <= Row; b++ {
			got, found := Common(Of(a), Of(b))
			if found != (families[a] != "" && families[a] == families[b]) || found && got.Kind != max(a, b) {
				t.Errorf("%s and %s give %s, %t", Of(a), Of(b), got, found)
			}
		}
	}
}
