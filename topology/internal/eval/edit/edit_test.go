package edit

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// anyValue stands for the expression of an edit that sets a field.
type anyValue struct{ verb.Expression }

// parseEdits reads edits such as "a.b=1;c", which sets a.b and drops c. It skips the invalid ones.
func parseEdits(text string) (edits []verb.Edit, values []row.Value) {
	for one := range strings.SplitSeq(text, ";") {
		name, value, sets := strings.Cut(one, "=")
		path, err := ParsePath(name)
		raw, invalid := lazyjson.Value([]byte(value))
		if err != nil || sets && invalid != nil ||
			slices.ContainsFunc(edits, func(e verb.Edit) bool { return path.Overlaps(e.Path) }) {
			continue
		}
		e := verb.Edit{Path: path}
		if sets {
			e.Value = anyValue{}
		}
		v, _ := row.FromJSON(raw)
		edits, values = append(edits, e), append(values, v)
	}
	return edits, values
}

var splices = []struct{ in, edits, want string }{
	{`{"z":1.50,"a":1e3,"id":123456789012345678901234}`, `a=2`, `{"z":1.50,"a":2,"id":123456789012345678901234}`},
	{" {\n  \"a\": 1 ,\n  \"b\": \"\\u00e9\"\n} ", `a;c=[1, 2]`, " {\n  \"b\": \"\\u00e9\",\"c\":[1, 2]\n} "},
	{`{"a": 1, "b": 2, "c": 3}`, `b`, `{"a": 1, "c": 3}`},
	{`{"a": 1, "b": 2, "c": 3}`, `a;c`, `{"b": 2}`},
	{`{ "a":1 }`, `a`, `{ }`},
	{`{"a":1}`, `a;b=2`, `{"b":2}`},
	{`{}`, `a.b.c=1;a.d=null;e.f;g=null`, `{"a":{"b":{"c":1},"d":null},"g":null}`},
	{"{ \"a\": {} \n}", `b=2`, "{ \"a\": {},\"b\":2 \n}"},
	{`{ }`, `b=2`, `{"b":2 }`},
	{`{"a":1} `, `b=2`, `{"a":1,"b":2} `},
	{`{"a":null}`, `a.b=1`, `{"a":{"b":1}}`},
	{`{"a":null}`, `a.b=null;c.d=null;a.e`, `{"a":null}`},
	{`{"s":"secret","x":1,"x":2,"\u0073":"secret"}`, `s="*"`, `{"x":1,"x":2,"\u0073":"*"}`},
	{`{"s":"secret","x":1,"s":"secret"}`, `s`, `{"x":1}`},
	{`{"c":{"s":"secret"},"c":["secret"],"c":{"s":"secret","t":1}}`, `c.s`, `{"c":{"t":1}}`},
	{`{"a.b":1,"a":{"b":2}}`, `value["a.b"]`, `{"a":{"b":2}}`},
	{`{"value":{"x":1},"x":2}`, `value.x=3;value.value.x=4`, `{"value":{"x":4},"x":3}`},
	{`{"a":["secret"]}`, `a.b`, `cannot change a.b: a is of type list, want an object`},
	{`{"a":"secret"}`, `a.b=1`, `cannot change a.b: a is of type string, want an object`},
	{`null`, `a`, `cannot change a: the value is of type null, want an object`},
}

func TestSplice(t *testing.T) {
	for _, c := range splices {
		edits, values := parseEdits(c.edits)
		got, err := NewTree(edits).Append(nil, []byte(c.in), values)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%s with %s gives\n%s, want\n%s", c.in, c.edits, got, c.want)
		}
	}
}

func decode(t *testing.T, text []byte) (x any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&x); err != nil || !json.Valid(text) {
		t.Fatalf("%s is not JSON: %v", text, err)
	}
	return x
}

// model applies the edits to a decoded value. It reports false if a parent is not an object.
func model(t *testing.T, root any, edits []verb.Edit, values []row.Value) bool {
	// A null is set last, because it creates no parents.
	for _, nulls := range []bool{false, true} {
		for i, e := range edits {
			text, _ := values[i].AppendJSON(nil)
			if values[i].IsNull() == nulls && !modelOne(root, e, decode(t, text)) {
				return false
			}
		}
	}
	return true
}

func modelOne(root any, e verb.Edit, value any) bool {
	object, ok := root.(map[string]any)
	switch name := e.Path[0]; {
	case !ok:
		return false
	case len(e.Path) == 1 && e.Value == nil:
		delete(object, name)
	case len(e.Path) == 1:
		object[name] = value
	case object[name] != nil || value != nil:
		if object[name] == nil {
			object[name] = map[string]any{}
		}
		return modelOne(object[name], verb.Edit{Path: e.Path[1:], Value: e.Value}, value)
	}
	return true
}

// checkMembers fails if an edited name occurs twice, or if the text of another member has changed.
func checkMembers(t *testing.T, f *Field, before, after []byte) {
	list := func(object []byte) (others []string, own map[*Field][][]byte) {
		own = map[*Field][][]byte{}
		_ = lazyjson.Members(object, func(name, value []byte) error { // anything but an object has no members
			if c := f.Child(string(name)); c != nil {
				own[c] = append(own[c], value)
			} else {
				others = append(others, string(name), string(value))
			}
			return nil
		})
		return others, own
	}
	were, old := list(before)
	are, own := list(after)
	if !slices.Equal(were, are) {
		t.Fatalf("the other members %q have become %q", were, are)
	}
	for c, values := range own {
		if len(values) > 1 {
			t.Fatalf("%s has %s %d times", after, c.path, len(values))
		}
		if n := len(old[c]); n > 0 && c.children != nil {
			checkMembers(t, c, old[c][n-1], values[0])
		}
	}
}

func FuzzSplice(f *testing.F) {
	for _, c := range splices {
		f.Add([]byte(c.in), c.edits)
	}
	f.Fuzz(func(t *testing.T, in []byte, text string) {
		edits, values := parseEdits(text)
		in = lazyjson.TrimBOM(in)
		if len(edits) == 0 || lazyjson.Fields(in, nil, nil) != nil {
			return
		}
		tree, want := NewTree(edits), decode(t, in)
		got, err := tree.Append(nil, in, values)
		if ok := model(t, want, edits, values); ok != (err == nil) {
			t.Fatalf("the error is %v, and the model succeeds: %t", err, ok)
		}
		if err != nil {
			return
		}
		if !reflect.DeepEqual(decode(t, got), want) {
			t.Fatalf("got %s, want %v", got, want)
		}
		checkMembers(t, tree, in, got)
		checkAppendNew(t, tree, in, values, got)
		if again, err := tree.Append(nil, in, values); err != nil || !bytes.Equal(again, got) {
			t.Fatalf("the second use of the tree gives %s, %v, want %s", again, err, got)
		}
	})
}

// checkAppendNew compares AppendNew with the result of Append, if the valid value in has no edited member.
func checkAppendNew(t *testing.T, tree *Field, in []byte, values []row.Value, want []byte) {
	t.Helper()
	for _, c := range tree.children {
		found := make([][]byte, 1)
		if lazyjson.Fields(in, []string{c.name()}, found) != nil || found[0] != nil {
			return
		}
		c.last = 0 // as after an object that has the member
	}
	if got, err := (Writer{tree: tree}).AppendNew(nil, in, values); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("AppendNew gives %s, %v, want %s", got, err, want)
	}
}

func TestParsePath(t *testing.T) {
	for text, want := range map[string]Path{
		"a": {"a"}, "@meta.user-id": {"@meta", "user-id"}, "value": {"value"}, "value.key": {"key"},
		`a["b.c"].d`: {"a", "b.c", "d"}, `value[""]`: {""},
		"": nil, "a.": nil, "a..b": nil, "a[0]": nil, "a.*.b": nil, "a?.b": nil, "a, b": nil, `a["b"`: nil,
		`a["b"]c`: nil, `["a"]`: nil, `"a"`: nil,
		strings.Repeat("a.", maxDepth) + "a": nil,
	} {
		if got, err := ParsePath(text); !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%s gives %q, %v, want %q", text, got, err, want)
		}
	}
}

func FuzzPath(f *testing.F) {
	f.Add(`value.value["a.\"b"].c`)
	f.Fuzz(func(t *testing.T, text string) {
		if path, err := ParsePath(text); err == nil {
			if again, err := ParsePath(path.String()); err != nil || !slices.Equal(again, path) {
				t.Fatalf("%q is written as %s, which gives %q, %v", path, path, again, err)
			}
		}
	})
}

func TestSpliceAllocatesNothing(t *testing.T) {
	edits, values := parseEdits(`customer.email="x";card;total=3`)
	tree, in, buf := NewTree(edits), []byte(`{"id":1,"customer":{"email":"a@b","name":"n"},"card":"4111"}`),
		make([]byte, 0, 256)
	if n := testing.AllocsPerRun(10, func() { _, _ = tree.Append(buf, in, values) }); n > 0 {
		t.Errorf("%v allocations for each record", n)
	}
}
