package scaffold

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/schema/serde"
)

func TestAScriptListsTheRecordsOfAUnionThatLookAlike(t *testing.T) {
	const on, off = `{"type":"record","name":"Up","fields":[]}`, `{"type":"record","name":"Down","fields":[]}`
	const note = `{"type":"record","name":"Note","fields":[{"name":"note","type":"string"}]}`
	catalog := serde.NewCatalog(nil, nil)
	defer catalog.Close()
	for union, want := range map[string]string{
		on + "," + off:  "ROW<`Down` BOOLEAN, `Up` BOOLEAN>",
		on + "," + note: "ROW<`note` STRING>",
	} {
		text := `{"type":"record","name":"Alarm","fields":[{"name":"change","type":[` + union + `]}]}`
		reader, err := catalog.Reader(t.Context(), serde.Options{Format: serde.Avro, Text: text})
		if err != nil {
			t.Fatal(err)
		}
		if got := schemaColumns(serde.Avro, reader.Type())[0].Type.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
