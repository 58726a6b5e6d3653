package avro

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// logicalType is the meaning that a schema gives to an underlying Avro type, such as date to an
// int. isTime and isDecimal depend on the order of the constants.
type logicalType uint8

const (
	logicalNone logicalType = iota
	logicalDecimal
	// logicalBigDecimal is a value of type bytes that contains the unscaled integer and then the
	// scale.
	logicalBigDecimal
	// logicalVariableDecimal is Debezium's record of the scale and the unscaled bytes.
	logicalVariableDecimal
	logicalUUID
	logicalDuration
	logicalDate
	logicalTime
	logicalTimestamp
	logicalLocalTimestamp
)

var (
	logicalNames = [...]string{
		"", "decimal", "big-decimal", "VariableScaleDecimal", "uuid", "duration",
		"date", "time", "timestamp", "local-timestamp",
	}
	// unitNames is indexed by the number of digits after the seconds.
	unitNames = [...]string{3: "millis", 6: "micros", 9: "nanos"}
	// durationFields are the members of a duration's JSON form, in the order of their bytes.
	durationFields = [...]string{"months", "days", "milliseconds"}
)

func (l logicalType) isTime() bool { return l >= logicalDate }

func (l logicalType) isDecimal() bool { return l >= logicalDecimal && l <= logicalVariableDecimal }

// annotation is a logical type with its parameters. The scale of a time is its number of digits
// after the seconds.
type annotation struct {
	logical          logicalType
	precision, scale int
}

// annotationOf returns the logical type that the attributes give n. As the specification demands,
// it ignores one that is unknown or does not fit the underlying type.
func annotationOf(n *node, attributes object) annotation {
	for _, a := range []annotation{standardAnnotation(n, attributes), connectAnnotation(n, attributes)} {
		if a.fits(n) {
			return a
		}
	}
	return annotation{}
}

// standardAnnotation reads Avro's attribute logicalType. The underlying type of time-millis must be
// int, and that of all other times and timestamps must be long.
func standardAnnotation(n *node, attributes object) annotation {
	name, _ := attributes["logicalType"].(string)
	switch name {
	case "decimal":
		return decimalAnnotation(attributes["precision"], attributes["scale"])
	case "big-decimal":
		return annotation{logical: logicalBigDecimal}
	case "uuid":
		return annotation{logical: logicalUUID}
	case "duration":
		return annotation{logical: logicalDuration}
	case "date":
		return annotation{logical: logicalDate}
	}
	for l := logicalTime; l <= logicalLocalTimestamp; l++ {
		unit, ok := strings.CutPrefix(name, logicalNames[l]+"-")
		for scale := 3; ok && scale <= 9; scale += 3 {
			if unit == unitNames[scale] && (n.kind == kindInt) == (name == "time-millis") {
				return annotation{logical: l, scale: scale}
			}
		}
	}
	return annotation{}
}

// connectAnnotation reads the attribute connect.name, by which Kafka Connect and Debezium mark
// their decimals, UUIDs and times.
func connectAnnotation(n *node, attributes object) annotation {
	name, _ := attributes["connect.name"].(string)
	switch {
	case name == logical.ConnectDecimal:
		parameters, _ := attributes["connect.parameters"].(object)
		if parameters["scale"] == nil {
			return annotation{}
		}
		return decimalAnnotation(parameters["connect.decimal.precision"], parameters["scale"])
	case name == logical.VariableScaleDecimal || n.name == logical.VariableScaleDecimal:
		return annotation{logical: logicalVariableDecimal}
	case name == "io.debezium.data.Uuid":
		return annotation{logical: logicalUUID}
	}
	switch kind, scale := logical.ConnectTime(name); kind {
	case schema.Date:
		return annotation{logical: logicalDate}
	case schema.Time:
		return annotation{logical: logicalTime, scale: scale}
	case schema.Timestamp:
		return annotation{logical: logicalTimestamp, scale: scale}
	}
	return annotation{}
}

// decimalAnnotation accepts more than the specification does, because databases have decimals
// without a precision, with a negative scale, and with a scale above the precision.
func decimalAnnotation(precision, scale any) annotation {
	p, precisionOK := intAttribute(precision)
	s, scaleOK := intAttribute(scale)
	if !precisionOK || !scaleOK || p < 0 {
		return annotation{}
	}
	return annotation{logicalDecimal, p, s}
}

// intAttribute reads a number or a string of digits, and reports false for anything else. A missing
// attribute is a valid 0.
func intAttribute(attribute any) (int, bool) {
	text, _ := attribute.(string)
	if number, ok := attribute.(json.Number); ok {
		text = string(number)
	}
	n, err := strconv.ParseInt(text, 10, 32)
	return int(n), err == nil || attribute == nil
}

// fits reports whether n is an underlying type that the logical type allows. The two fields of a
// VariableScaleDecimal are the scale and the unscaled bytes.
func (a annotation) fits(n *node) bool {
	switch a.logical {
	case logicalNone:
		return false
	case logicalDecimal:
		return n.kind == kindBytes || n.kind == kindFixed
	case logicalBigDecimal:
		return n.kind == kindBytes
	case logicalVariableDecimal:
		return len(n.fields) == 2 && n.fields[0].typ.kind == kindInt && n.fields[1].typ.kind == kindBytes
	case logicalUUID:
		return n.kind == kindString || n.kind == kindFixed && n.width == 16
	case logicalDuration:
		return n.kind == kindFixed && n.width == 4*len(durationFields)
	case logicalDate:
		return n.kind == kindInt
	}
	return n.kind == kindInt || n.kind == kindLong
}
