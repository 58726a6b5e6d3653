package everyday

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/tests/nexmark"
)

// doubleDigits is the precision to which a DOUBLE is compared. Flink's sums depend on the order of the rows.
const doubleDigits = 12

// finalRows returns the rows that the keys and values of a result topic leave.
func (o output) finalRows(t *testing.T, records iter.Seq2[[]byte, []byte]) nexmark.Rows {
	values := o.finalValues(records)
	texts := make([]string, len(values))
	const workers = 2
	var group errgroup.Group
	for worker := range workers {
		group.Go(func() (err error) {
			for i := worker; i < len(values) && err == nil; i += workers {
				texts[i], err = o.row(values[i])
			}
			return err
		})
	}
	must(t, group.Wait())

	rows := make(nexmark.Rows, len(texts))
	for _, text := range texts {
		rows[text]++
	}
	return rows
}

func (o output) finalValues(records iter.Seq2[[]byte, []byte]) (values [][]byte) {
	last := map[string][]byte{}
	for key, value := range records {
		switch {
		case !o.updates:
			values = append(values, bytes.Clone(value))
		case value == nil:
			delete(last, string(key))
		default:
			last[string(key)] = bytes.Clone(value)
		}
	}
	return slices.AppendSeq(values, maps.Values(last))
}

// row returns a JSON object with its members sorted, and with one spelling for each number.
func (o output) row(value []byte) (string, error) {
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	var columns map[string]any
	if err := decoder.Decode(&columns); err != nil {
		return "", err
	}

	for _, name := range o.doubles {
		if number, ok := columns[name].(json.Number); ok {
			double, err := number.Float64()
			if err != nil {
				return "", err
			}
			columns[name] = json.Number(strconv.FormatFloat(double, 'g', doubleDigits, 64))
		}
	}

	text, err := json.Marshal(withPlainNumbers(columns))
	return string(text), err
}

// withPlainNumbers rewrites the numbers in a decoded value, so that 1.2E+2 and 120.00 both become 120.
func withPlainNumbers(value any) any {
	switch v := value.(type) {
	case json.Number:
		if !strings.ContainsAny(string(v), "eE") && !strings.HasSuffix(string(v), "0") {
			return v
		}
		exact, _ := new(big.Rat).SetString(string(v)) // the decoder has checked the syntax
		places, _ := exact.FloatPrec()
		return json.Number(exact.FloatString(places))
	case []any:
		for i := range v {
			v[i] = withPlainNumbers(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = withPlainNumbers(v[name])
		}
	}
	return value
}

// digest returns the number of rows, and a hash that does not depend on their order.
func digest(rows nexmark.Rows) string {
	var total, sum uint64
	for row, count := range rows {
		hash := sha256.Sum256([]byte(row))
		total += uint64(count)
		sum += uint64(count) * binary.BigEndian.Uint64(hash[:])
	}
	return fmt.Sprintf("%d rows with the hash %016x", total, sum)
}
