package change

import "testing"

func TestAppendKey(t *testing.T) {
	for key, want := range map[string]string{
		"": `""`, "1": `"1"`, `"a"`: `"\"a\""`, "[1]": "[1]", `{"id":1}`: `{"id":1}`, "[1],[2]": `"[1],[2]"`,
		"\xff": `{"base64":"/w=="}`, `{"base64":"/w=="}`: `"{\"base64\":\"/w==\"}"`,
	} {
		if got := string(AppendKey(nil, []byte(key))); got != want {
			t.Errorf("%q becomes %s, want %s", key, got, want)
		}
	}
}
