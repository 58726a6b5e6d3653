package probe

import (
	"reflect"
	"time"
)

// filled returns a T in which no exported field is empty.
func filled[T any]() (value T) {
	fill(reflect.ValueOf(&value).Elem(), 0)
	return value
}

// maxDepth ends the descent into recursive types.
const maxDepth = 12

// fill sets v and all that it contains to values other than zero, so that omitempty hides no field.
// A slice or a map gets one element. Private fields, interfaces and functions stay empty.
func fill(v reflect.Value, depth int) {
	switch {
	case !v.CanSet() || depth > maxDepth:
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now().Add(-time.Second)))
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth+1)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth+1)
	case v.Kind() == reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, depth+1)
		fill(element, depth+1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), depth+1)
		}
	}
}
