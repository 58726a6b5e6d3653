package decode

import (
	"cmp"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/verb"
)

func nullUnlessProperty() verb.Property {
	return verb.Property{
		Name: "null_unless", Form: verb.Map,
		Doc: "SQL type of each field that becomes null if it does not fit, as in `{age: INT}`. " +
			"A CSV row may then also lack its last columns. The notice field_nulled counts these records.",
	}
}

// nulling is the compiled option null_unless. With null_unless: {age: INT}, the value {"age":"old"}
// becomes {"age":null} instead of an error. fields is a ROW of the listed fields.
type nulling struct {
	*sqleval.Repairer
	fields types.Type
}

// compileNulling sets s.nulling if the source has null_unless.
func (s *Source) compileNulling(r *schemas.Resolver, a verb.Arg) {
	if len(a.Items) == 0 {
		return
	}
	if s.value.format != "json" && s.value.format != csvtext.Name {
		r.Errorf(a, "needs format: json or csv")
		return
	}

	var members []types.Member
	for _, field := range a.Items {
		t, err := sqleval.ParseType(field.Text)
		if err != nil {
			r.Errorf(schemas.Get(a, field.Name), "%v", err)
			return
		}
		members = append(members, types.Member{Name: field.Name, Type: t})
		s.unwrapping.Lenient = append(s.unwrapping.Lenient, field.Name)
	}

	fields := types.Nest(types.Struct, members...)
	s.nulling = &nulling{sqleval.NewRepairer(fields), fields}
	if s.csv != nil {
		s.csv.AcceptsShortRows = true
	}
}

// nullUnfit returns value, which is the JSON of r, with null in each field of null_unless whose
// value does not fit the declared type.
func (o *Operator) nullUnfit(r *record.Record, value []byte) ([]byte, error) {
	if value == nil || o.source.nulling == nil {
		return value, nil
	}

	// The fast path is for a JSON object in which all fields fit. A CSV row does not take it,
	// because a row that lacks its last columns must be counted in the notice too.
	if o.csv == nil && o.source.nulling.Keeps(value, o.fields) {
		return value, nil
	}

	// Repair needs valid JSON. Locate, without names to find, only validates.
	object, err := lazyjson.Trim(value), o.validator.Locate(value, nil)
	// A value that is not an object has no fields to repair. It is left for a later step to refuse.
	if err != nil || object[0] != '{' {
		return value, err
	}

	repaired, reason := o.source.nulling.Repair(object)
	if o.csv != nil {
		reason = cmp.Or(reason, o.csv.Shortfall())
	}
	o.countNulled(r, reason)
	return repaired, nil
}

// countNulled counts r in the notice FieldNulled. reason tells why a field has become null, and is
// nil if none has.
func (o *Operator) countNulled(r *record.Record, reason error) {
	if reason != nil && o.notices.Count(notice.FieldNulled) {
		example := notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: reason.Error()}
		o.notices.Keep(notice.FieldNulled, example)
	}
}
