package scaffold

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// Field is a top-level field of the values.
type Field struct {
	Name string `json:"name"`
	// Type is a type of fields in a pipeline file, or the kind of a schema's field.
	Type string `json:"type"`
}

const (
	// maxFields limits the fields of a pipeline. maxNames limits the distinct field names that
	// observe collects from a sample; it ignores any further ones.
	maxFields = 500
	maxNames  = 10_000
	// maxNameBytes limits the name of a field.
	maxNameBytes = 200
	// enoughRecords is the smallest sample in which a name that occurs only once is suspected of
	// being data; see mayBeData.
	enoughRecords = 10
)

// seen is what a sample tells about one field.
type seen struct {
	name string
	// records counts the objects that have the field, also as null.
	records int
	// values are those that are not null.
	values [][]byte
	// kinds has a byte for each kind of value that occurs: b for a boolean, n for a number, s for a
	// string, and o for an object or a list.
	kinds []byte
	// Each of these is true if some number is of that sort. fraction: it has a fraction. notCents:
	// its fraction has other than two digits. exponent: it has an exponent, or more than 100
	// characters. huge: it is an integer beyond int64.
	fraction, notCents, exponent, huge bool
	// words is true if a string is not a decimal number.
	words bool
}

var decimalText = regexp.MustCompile(`^"-?[0-9]{1,100}(\.[0-9]{1,100})?"$`)

// add notes one valid JSON value of the field.
func (s *seen) add(value []byte) {
	s.records++
	kind := byte('n')
	switch value[0] {
	case 'n':
		return
	case 't', 'f':
		kind = 'b'
	case '{', '[':
		kind = 'o'
	case '"':
		kind, s.words = 's', s.words || !decimalText.Match(value)
	default:
		s.addNumber(value)
	}
	s.values = append(s.values, value)
	if !slices.Contains(s.kinds, kind) {
		s.kinds = append(s.kinds, kind)
	}
}

func (s *seen) addNumber(text []byte) {
	if _, places, found := bytes.Cut(text, []byte(".")); bytes.ContainsAny(text, "eE") || len(text) > 100 {
		s.exponent = true
	} else if found {
		s.fraction, s.notCents = true, s.notCents || len(places) != 2
	} else if _, err := strconv.ParseInt(string(text), 10, 64); err != nil {
		s.huge = true
	}
}

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	moneyWord = regexp.MustCompile(`(^|[^a-z])(amount|amt|balance|charge|cost|discount|fee|money|payment|` +
		`price|refund|revenue|salary|(sub)?total|tax|vat)s?($|[^a-z])`)
	notAnAmount = regexp.MustCompile(`(^|[^a-z])(at|cents|code|count|date|id|items|ms|no|number|time|type)$`)
)

func snakeCase(name string) string {
	return strings.ToLower(wordStart.ReplaceAllString(name, "${1}_$2"))
}

// isMoney reports whether a name suggests an amount of money. total_price does, but price_id does
// not.
func isMoney(name string) bool {
	name = snakeCase(name)
	return moneyWord.MatchString(name) && !notAnAmount.MatchString(name)
}

// typeOf returns the type of a field in a pipeline file. exact prefers decimal to float, for the
// rows of a database.
func (s *seen) typeOf(exact bool) string {
	slices.Sort(s.kinds)
	switch kinds := string(s.kinds); {
	// An amount of money must stay exact, whether it is written as 9.5 or as "9.5".
	case slices.Contains([]string{"n", "s", "ns"}, kinds) && !s.words && isMoney(s.name):
		return "decimal"
	case kinds == "b":
		return "bool"
	case kinds == "s":
		return "string"
	case kinds != "n":
		return "any"
	// Numbers with a fraction or an exponent are floats. Without an exponent there are three
	// exceptions, which become decimal: exact is set; all fractions have two digits, and so look
	// like cents; or the field has an integer beyond int64, which a float would round.
	case s.exponent, s.notCents && !exact && !s.huge:
		return "float"
	case s.fraction, s.huge:
		return "decimal"
	}
	return "int"
}

// likeData matches a name that may be personal data: an email address, or a name with five or more
// digits, such as an ID or a phone number.
var likeData = regexp.MustCompile(`.@.|([0-9][^0-9]*){5}`)

// mayBeData reports whether the name must stay out of a file. objects is the size of the sample.
// Some objects use data as names, as in {"ann@example.com": 3}, and a generated file must not
// reveal that data.
func (s *seen) mayBeData(objects int) bool {
	return likeData.MatchString(s.name) || s.records == 1 && objects >= enoughRecords
}

// observe returns the members of valid JSON objects, in the order in which they first occur.
func observe(objects [][]byte) (all []*seen) {
	byName := map[string]*seen{}
	for _, object := range objects {
		_ = lazyjson.Members(object, func(name, value []byte) error { // the object is valid
			if byName[string(name)] == nil && len(all) < maxNames {
				all = append(all, &seen{name: string(name)})
				byName[string(name)] = all[len(all)-1]
			}
			if s := byName[string(name)]; s != nil {
				s.add(value)
			}
			return nil
		})
	}
	return all
}

// infer returns the fields of valid JSON objects, and the number of names that it leaves out.
func infer(objects [][]byte, exact bool) (fields []Field, omitted int) {
	all := observe(objects)
	for _, s := range all {
		if !s.mayBeData(len(objects)) {
			fields = append(fields, Field{s.name, s.typeOf(exact)})
		}
	}
	return fields, len(all) - len(fields)
}

var kindNames = map[schema.Kind]string{
	schema.Any: "any", schema.Bool: "bool", schema.Int: "int", schema.Float: "float", schema.Decimal: "decimal",
	schema.String: "string",
	schema.Bytes:  "bytes", schema.UUID: "uuid", schema.Timestamp: "timestamp", schema.LocalTimestamp: "local timestamp",
	schema.Date: "date", schema.Time: "time", schema.List: "list", schema.Map: "map", schema.Record: "record",
}

// fieldsOf returns the fields of a schema's type.
func fieldsOf(t *schema.Type) (fields []Field) {
	for _, f := range t.Fields {
		kind := kindNames[f.Type.Kind]
		if f.Type.Nullable {
			kind += " or null"
		}
		fields = append(fields, Field{f.Name, kind})
	}
	return fields
}
