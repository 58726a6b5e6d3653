package call

import (
	"math/rand/v2"
	"strconv"

	"github.com/google/uuid"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/topology/invoke"
)

// builtin is a function of the verb apply that the operator computes itself, without a lane.
type builtin struct {
	// result returns JSON, or nil for null.
	result func(record.Watermark) []byte
	// kind and text tell the user why a replay gives other results; see verb.Nondeterminism.
	kind, text string
}

var builtins = map[string]*builtin{
	function.SuppliedRandom: {randomSeed, "random",
		"A replay draws other random numbers. hashBucket derives a number from a value instead."},
	function.SuppliedUUID: {randomUUID, "random",
		"A replay gives other UUIDs. uuid5 derives one from a value instead."},
	function.SuppliedWatermark: {currentWatermark, "current_watermark",
		"The watermark that a record meets depends on batches and on the pace of the partitions."},
}

// neverCalled takes the place of the Go function in an operator with a builtin. Such an operator
// still has a dispatcher, whose lanes get no items. Comparing settings.local with the address of
// neverCalled identifies the operator.
var neverCalled = invoke.Function{New: func() invoke.Func { return nil }}

func randomSeed(record.Watermark) []byte {
	return strconv.AppendInt(nil, rand.Int64(), 10) //nolint:gosec // it is no secret
}

func randomUUID(record.Watermark) []byte { return strconv.AppendQuote(nil, uuid.NewString()) }

// firstMillis and lastMillis are the limits of a SQL timestamp, the years 1 to 9999, in
// milliseconds since 1970.
const firstMillis, lastMillis = -62135596800000, 253402300799999

// currentWatermark returns the watermark in milliseconds, or null if there is none yet. The
// watermark at the end of the input becomes the greatest SQL timestamp.
func currentWatermark(w record.Watermark) []byte {
	if w.Time < firstMillis {
		return nil
	}
	return strconv.AppendInt(nil, min(w.Time, lastMillis), 10)
}
