package syntax

import (
	"regexp"
	"strings"
	"testing"
)

// A script that lacks a required token must not be read as something else.
func TestEachRequiredTokenIsRequired(t *testing.T) {
	required, unmarked := regexp.MustCompile(`«.*?»|[()\[\]]`), strings.NewReplacer("«", "", "»", "")
	for _, marked := range []string{
		"CREATE «TABLE» t (a DECIMAL(5«,» 2), b ARRAY<INT«>», PRIMARY «KEY» (a) NOT «ENFORCED», " +
			"WATERMARK «FOR» c «AS» c) «WITH» ('a' «=» 'b')",
		"CREATE VIEW v «AS» WITH w «AS» (SELECT 1) SELECT CAST(a «AS» INT), b[1] FROM w",
		"INSERT «INTO» t (a) SELECT CASE WHEN a «THEN» 1 «END» FROM t WHERE a BETWEEN 1 «AND» 2 OR b IN (1«,» 2)",
		"SELECT COUNT(*) FILTER («WHERE» a) FROM t LEFT «JOIN» u USING (a) GROUP «BY» ROLLUP (a) ORDER «BY» a",
		"SELECT SUM(a) OVER (ORDER «BY» b ROWS BETWEEN 1 «PRECEDING» «AND» CURRENT «ROW») FROM t",
	} {
		if _, err := Parse(Source(unmarked.Replace(marked))); err != nil {
			t.Fatalf("%s: %s", marked, err.Message)
		}

		for _, token := range required.FindAllStringIndex(marked, -1) {
			damaged := unmarked.Replace(marked[:token[0]] + " " + marked[token[1]:])
			if _, err := Parse(Source(damaged)); err == nil {
				t.Errorf("accepted: %s", damaged)
			}
		}
	}
}

func TestEachPlaceOutsideOptionsHasAnExcerptWithoutThem(t *testing.T) {
	const text = "SELECT here; SET 'a' = 'hunter2'; CREATE TABLE here (here INT) WITH ('b' = 'hunter2'); SELECT here"
	for at := range len(text) {
		got := Source(text).Excerpt(Pos(at))
		if strings.Contains(got, "hunter") || strings.HasPrefix(text[at:], "here") && !strings.Contains(got, "here") {
			t.Errorf("the excerpt at %d is %q", at, got)
		}
	}
}

func TestTheLongestName(t *testing.T) {
	for _, length := range []int{maxName, maxName + 1} {
		if _, err := ParseExpr(Source(strings.Repeat("a", length))); (err == nil) != (length == maxName) {
			t.Errorf("a name of %d bytes: %v", length, err)
		}
	}
}

func TestErrorsShowNoPartOfAnUnquotedValueOrOfAJarsAddress(t *testing.T) {
	for _, text := range []Source{
		"SET password=a;hunter2;", "SET password=a;#hunter2;", "SET password=a;;hunter2;", "SET password=a;set_hunter2;",
		"ADD JAR https://ann:hunter2@localhost/a.jar;", "ADD JAR 'https://ann:hunter2@localhost/a.jar' now;",
		"ADD JAR 'https://ann:hunter2@localhost/a.jar'; SELEC 1",
	} {
		_, err := Parse(text)
		if err == nil {
			t.Fatalf("%s is accepted", text)
		}
		if shown := err.Message + text.Excerpt(err.Pos); strings.Contains(shown, "hunter") {
			t.Errorf("%s shows %s", text, shown)
		}
	}

	for _, text := range []Source{"SET a=1;", "SET a=1;;", "SET a=1;set b=2;SELECT 1", "SET a=1;-- one"} {
		if _, err := Parse(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
