package written

import (
	"reflect"
	"slices"
)

// MillisForm has a script whose timestamps keep only milliseconds.
type MillisForm struct {
	// Written has the sources, operators and sinks of the script. Cut replaces them, and the facts
	// about the script.
	Written, Cut Spec
}

// InMillis applies spec.InMillis. ok is false if there is none, or if a program has changed a part of
// the script that it would replace.
func InMillis(spec Spec) (_ Spec, ok bool) {
	if spec.InMillis == nil {
		return spec, false
	}

	was, is := spec.InMillis.Written, spec.InMillis.Cut
	sources, sourcesOK := replaced(spec.Sources, was.Sources, is.Sources, func(s SourceSpec) string { return s.Name })
	sinks, sinksOK := replaced(spec.Sinks, was.Sinks, is.Sinks, func(s SinkSpec) string { return s.Name })
	spec.Operators, ok = replaced(spec.Operators, was.Operators, is.Operators,
		func(o OperatorSpec) string { return o.Name })

	spec.Sources, spec.Sinks, spec.InMillis = sources, sinks, nil
	spec.Places, spec.Names, spec.Reordering = is.Places, is.Names, is.Reordering
	return spec, ok && sourcesOK && sinksOK
}

// replaced applies the differences between was and is to a copy of list, and keeps its order.
func replaced[T any](list, was, is []T, name func(T) string) (result []T, ok bool) {
	find := func(in []T, like T) *T {
		if i := slices.IndexFunc(in, func(x T) bool { return name(x) == name(like) }); i >= 0 {
			return &in[i]
		}
		return nil
	}

	for _, own := range list {
		switch before, after := find(was, own), find(is, own); {
		case reflect.DeepEqual(before, after):
			result = append(result, own)
		case !reflect.DeepEqual(before, &own):
			return nil, false
		case after != nil:
			result = append(result, *after)
		}
	}
	for _, added := range is {
		if find(was, added) == nil {
			result = append(result, added)
		}
	}
	return result, true
}
