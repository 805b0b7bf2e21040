package words_test

import (
	"os/exec"
	"testing"

	"github.com/tidaldb/tidal/tui/words"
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
