package secret

import "testing"

func TestATokenInAVariableOfAWSIsHidden(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "eyJ.HUSH")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", dir+"/token")
	got := HideAWSFiles("open eyJ.HUSH; open " + dir + "/token")
	if want := "open $AWS_WEB_IDENTITY_TOKEN_FILE; open " + dir + "/token"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
