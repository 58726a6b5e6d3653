package topology

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/verb"
)

func TestAnAddedVerbKeepsTheNameOfALaterVerb(t *testing.T) {
	for _, name := range []string{"match", "merge", "over"} {
		named, withOption := once(nil), once(nil)
		named.Name, withOption.Options = name, []verb.Property{{Name: name, Doc: "Other."}}
		for _, v := range []verb.Verb{named, withOption} {
			r, err := NewRegistry(v)
			if err != nil || !slices.Equal(r.inner().Names(name), []string{v.Name}) {
				t.Fatalf("%s belongs to %v, %v", name, r.inner().Names(name), err)
			}
			g := graphWith(t, v, OperatorSpec{Key: "a", Args: []verb.Arg{{Name: v.Name}}})
			if got := valuesOf(t, runnerOf(t, g), `{"a":1}`, `{"a":1}`); len(got) != 1 {
				t.Errorf("%s passes %v, want one record", v.Name, got)
			}
		}
	}
}

// The order of select has no meaning for the built-in verb. For another one it may have.
func TestAnAddedVerbOverIsComparedAsAWhole(t *testing.T) {
	v := once(nil)
	v.Name, v.Keys = "over", []verb.Property{{Name: "select", Form: verb.Map, Changeable: true, Doc: "Rules."}}
	selecting := func(first, second string) *Blueprint {
		rules := verb.Arg{Name: "select", Items: []verb.Arg{{Name: first, Text: first}, {Name: second, Text: second}}}
		own := OperatorSpec{Key: "a", Args: []verb.Arg{{Name: v.Name, Items: []verb.Arg{rules}}}}
		return graphWith(t, v, own, OperatorSpec{Key: "a", Args: countAll}).Blueprint()
	}
	before, err := ParseBlueprint([]byte(selecting("a", "b").Text()))
	if err != nil {
		t.Fatal(err)
	}
	list := Compare(before, selecting("b", "a"), func(string) bool { return false })
	if got := fmt.Sprint(list[len(list)-1].Changes); !strings.Contains(got, "is now computed in another way") {
		t.Errorf("the change is not noticed: %s", got)
	}
}

// quotingState describes its expression by the text.
type quotingState struct{ By string }

func (*quotingState) Tables() []verb.TableSpec { return []verb.TableSpec{{Name: "seen"}} }

func TestAnAddedVerbNeedsNoCodeForEdits(t *testing.T) {
	v := once(nil)
	v.Keys = []verb.Property{{Name: "by", Doc: "Expression."}, {Name: "fold", Doc: "A later option."}}
	v.NewState = func() verb.State { return new(quotingState) }
	v.Compile = func(c *verb.Compiler) verb.Compiled {
		by := c.Expression(c.Args.Get(v.Name).Get("by"))
		unused := func(*verb.Context) (verb.Operator, error) { return nil, errors.ErrUnsupported }
		return verb.Compiled{PassesValues: true, State: &quotingState{by.Source()}, New: unused}
	}
	before, err := ParseBlueprint([]byte(graphWith(t, v, onceSpec("a", "by", "b+1")).Blueprint().Text()))
	if err != nil {
		t.Fatal(err)
	}

	for want, now := range map[string]OperatorSpec{
		"its state is restored":             onceSpec("a", "by", "(b + 1)"),
		`by was "b+1" and is now "b+2"`:     onceSpec("a", "by", "b+2"),
		`fold was absent and is now "true"`: onceSpec("a", "by", "b+1", "fold", "true"),
	} {
		got := Compare(before, graphWith(t, v, now).Blueprint(), noSameKeys)[0].Changes[0]
		if !strings.HasSuffix(got.Reason, want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
