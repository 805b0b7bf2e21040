package words_test

import (
	"os/exec"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/words"
)

func TestQuote_TheShellReadsWhatIsShown(t *testing.T) {
	t.Parallel()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}
	for _, s := range []string{"", "a b", "it's", "$(echo x)", "東京", "a\nb", "\x1b[2J'\\n", "\u202eab", "\xffa"} {
		shown := words.Clean(words.Quote(s), false)
		got, err := exec.CommandContext(t.Context(), bash, "-c", "printf %s "+shown).Output()
		if err != nil || string(got) != s {
			t.Errorf("bash reads %s as %q, %v; want %q", shown, got, err, s)
		}
	}
}

func TestCommand_KeepsArgumentsAsText(t *testing.T) {
	for arg, want := range map[string]string{
		"--":            "--",
		"-1.5":          "-1.5",
		"--filter=a b":  "--filter='a b'",
		"-red shoes":    "'-red shoes'",
		"-red shoes=1":  "'-red shoes=1'",
		"-$(id)=1":      "'-$(id)=1'",
		"it's a deal!!": `'it'\''s a deal!!'`,
	} {
		if got := words.Command("search", arg); got != "search "+want {
			t.Errorf("%q became %s, want search %s", arg, got, want)
		}
	}
}
