package schemas

import (
	"strings"
	"testing"
)

const (
	on    = `{"type":"record","name":"On","fields":[]}`
	off   = `{"type":"record","name":"Off","fields":[]}`
	note  = `{"type":"record","name":"Note","fields":[{"name":"note","type":"string"}]}`
	alarm = `[` + on + `,` + off + `,` + note + `]`

	alarmRow = "ROW<Note BOOLEAN, `Off` BOOLEAN, `On` BOOLEAN, note STRING>"
	onOffRow = "ROW<`Off` BOOLEAN, `On` BOOLEAN>"
)

func TestAQueryTellsTheBranchOfAUnion(t *testing.T) {
	for _, c := range []struct {
		e, column    string
		values, want []string
	}{
		{alarm, alarmRow, []string{"00", "02", "04 0261"}, []string{
			`{"Note":false,"Off":false,"On":true,"note":null}`, `{"Note":false,"Off":true,"On":false,"note":null}`,
			`{"Note":true,"Off":false,"On":false,"note":"a"}`,
		}},
		{alarm, "", []string{"00", "02", "04 0261"}, []string{`{"note":null}`, `{"note":null}`, `{"note":"a"}`}},
		{alarm, "ROW<note STRING>", []string{"00", "04 0261"}, []string{`{"note":null}`, `{"note":"a"}`}},
		{alarm, "ROW<note STRING, `Off` BOOLEAN>", []string{"00", "02"}, []string{
			`{"note":null,"Off":false}`, `{"note":null,"Off":true}`,
		}},
		{events, namedRow, []string{isClosed, toNobody}, []string{
			`{"Closed":{"ticket":"a"},"Assigned":null}`, `{"Closed":null,"Assigned":{"ticket":"a","to":null}}`,
		}},
		{`["null","long","string"]`, "ROW<`long` BIGINT, `string` STRING>", []string{"00", "02 0a", "04 0235"}, []string{
			`null`, `{"long":5,"string":null}`, `{"long":null,"string":"5"}`,
		}},
		{`{"type":"array","items":[` + on + `,` + off + `]}`, "ARRAY<" + onOffRow + ">", []string{"04 02 00 00"}, []string{
			`[{"Off":true,"On":false},{"Off":false,"On":true}]`,
		}},
	} {
		r := newRig(t)
		_, in := r.framed("in-value", withField(c.e))
		columns := ""
		if c.column != "" {
			columns = "(id BIGINT, e " + c.column + ")"
		}
		j := startScript(t, "job.sql", r.avroTable("in", columns, 1)+copyToJSON)
		var want []string
		for i, value := range c.values {
			j.run(values(in("02" + value))...)
			want = append(want, `{"id":1,"e":`+c.want[i]+`}`)
		}
		j.want("out", want...)
		wantChangedResult(t, j, map[bool]string{true: "tell the branch"}[strings.ContainsAny(c.want[len(c.want)-1], "OCg")])
	}
}

func TestMarksFollowTheVersionsOfAUnion(t *testing.T) {
	r := newRig(t)
	const withDefault = `{"type":"record","name":"Change","fields":[{"name":"id","type":"long"},
		{"name":"e","type":[` + off + `,` + on + `],"default":{}}]}`
	_, without := r.framed("in-value", `{"type":"record","name":"Change","fields":[{"name":"id","type":"long"}]}`)
	_, single := r.framed("other-value", withField(on))
	r.framed("in-value", withDefault)
	_, later := r.framed("in-value", withField(alarm))
	startScript(t, "job.sql", r.avroTable("in", "(id BIGINT, e "+onOffRow+")", 2)+copyToJSON).
		run(values(without("02"), single("02"), later("02 02"), later("02 04 0261"))...).
		want("out", `{"id":1,"e":{"Off":true,"On":false}}`, `{"id":1,"e":{"Off":false,"On":true}}`,
			`{"id":1,"e":{"Off":true,"On":false}}`, `{"id":1,"e":{"Off":false,"On":false}}`)
}

func TestAQueryChoosesTheBranchByAMark(t *testing.T) {
	r := newRig(t)
	_, in := r.framed("in-value", withField(alarm))
	_, out := r.framed("out-value", withField(alarm))
	const swap = "INSERT INTO `out` SELECT id, ROW(e.Note, e.`On`, e.`Off`, UPPER(e.note)) FROM `in`;"
	const marked = "(id BIGINT, e " + alarmRow + ")"
	startScript(t, "job.sql", r.avroTable("in", marked, 1)+r.avroTable("out", marked, 1)+swap).
		run(values(in("02 00"), in("02 02"), in("02 04 0261"))...).
		wantValues("out", out("02 02"), out("02 00"), out("02 04 0241"))

	const columns = "(id BIGINT, e ROW<note STRING, `On` BOOLEAN, `Off` BOOLEAN>)"
	for _, c := range []struct{ value, want, refusal string }{
		{value: `{"Off":true}`, want: "02"},
		{value: `{"On":false,"Off":false,"note":"a"}`, want: "04 0261"},
		{value: `{"On":true,"Off":true}`, refusal: "both On and Off are set"},
		{value: `{"On":true,"note":"a"}`, refusal: "e.note: the schema has no such field"},
		{value: `{"On":false,"Off":false}`, refusal: "no member selects a branch"},
	} {
		j := startScript(t, "job.sql", table("in", columns, "'format' = 'json'")+r.avroTable("out", columns, 1)+copyAll)
		j.send(values([]byte(`{"id":1,"e":` + c.value + `}`))...)
		if err := j.Commit(t.Context()); c.refusal != "" {
			wantError(t, err, c.refusal)
		} else {
			must(t, err)
			j.wantValues("out", out("02"+c.want))
		}
	}
}

func TestACopyBetweenTwoSchemasKeepsItsBranch(t *testing.T) {
	r := newRig(t)
	archived := strings.Replace(closed, "Closed", "Archived", 1)
	_, in := r.framed("in-value", withField(`[`+closed+`,`+reopened+`]`))
	_, out := r.framed("out-value", withField(`[`+archived+`,`+closed+`]`))
	const declared = "(id BIGINT, e ROW<ticket STRING>)"
	for _, columns := range [][2]string{{"", ""}, {"", declared}, {declared, ""}} {
		startScript(t, "job.sql", r.avroTable("in", columns[0], 1)+r.avroTable("out", columns[1], 1)+copyAll).
			run(values(in("02 00 0261"))...).wantValues("out", out("02 02 0261"))
	}
}

// The listed columns are those that each release takes from the schema. A job must not notice the edit.
func TestATableWithoutColumnsHasNoMembersForBranches(t *testing.T) {
	for _, c := range []struct{ e, column, value, want string }{
		{alarm, "ROW<note STRING>", "04 0261", `{"note":"a"}`},
		{`[` + on + `,` + off + `]`, "STRING", "02", `"{}"`},
		{events, eventRow, toBob, `{"ticket":"a","to":"b"}`},
	} {
		r := newRig(t)
		_, in := r.framed("in-value", withField(c.e))
		script := func(columns string) string {
			return r.avroTable("in", columns, 1) +
				table("out", "(id BIGINT PRIMARY KEY NOT ENFORCED, e "+c.column+")", "'key.format' = 'json', 'format' = 'json'") +
				"INSERT INTO `out` SELECT id, IF(id > 0, e, NULL) FROM `in` " +
				"QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY PROCTIME() DESC) = 1;"
		}
		j := startScript(t, "job.sql", script("(id BIGINT, e "+c.column+")")).run(values(in("02" + c.value))...)
		wantStart(t, j, script(""), "")
		j.run(values(in("04"+c.value))...).
			want("out", `{"id":1} {"id":1,"e":`+c.want+`}`, `{"id":2} {"id":2,"e":`+c.want+`}`)
		wantChangedResult(t, j, "")
	}
}

func TestStoredRowsLackTheMembersThatAnEditAdds(t *testing.T) {
	r := newRig(t)
	_, in := r.framed("in-value", withField(alarm))
	script := func(members string) string {
		return r.unionTables("ROW<"+members+">") + "INSERT INTO ids SELECT k, id FROM `in` WHERE e IS NOT NULL;"
	}
	const plain, marked, named = "note STRING", "note STRING, `On` BOOLEAN", "Note ROW<note STRING>"
	for _, c := range []struct{ before, after, refusal string }{
		{plain, marked, "the field e was stored without the mark of a branch in the member On"},
		{named, plain, "the field e was stored with the value of a branch in the member Note"},
		{marked, marked, ""},
		{marked, plain, ""},
	} {
		j := startScript(t, "job.sql", script(c.before)).run(keyed("a", string(in("02 00"))))
		wantStart(t, j, script(c.after), c.refusal)
	}
}
