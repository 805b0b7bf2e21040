package feeds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestWebhookFlags(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 24)), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"AUTH": "Bearer hush\n", "TWO": "hush\nB: c"}
	for flag, want := range map[string]string{
		"--header=X-Team: a, b":               "",
		"--header-env=Authorization=AUTH":     "",
		"--header=authorization: Bearer hush": "use --header-file or --header-env",
		"--header=hush":                       `expected "Name: value"`,
		"--header-env=A=UNSET":                "UNSET is empty or not set",
		"--header-env=A=Bearer hush":          "expected a header name",
		"--header-env=A=TWO":                  "line break",
		"--batch-size=0":                      "expected 1 to 10000",
		"--batch-size=10001":                  "expected 1 to 10000",
		"--batch-bytes=-1":                    "expected 1 to 67108864",
		"--request-timeout=0":                 "positive duration",
	} {
		var hook webhookFlags
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		hook.addTo(flags)
		if err := flags.Parse([]string{"--secret-file", key, flag}); err != nil {
			t.Fatal(err)
		}
		_, err := hook.target("f", "http://127.0.0.1/", func(name string) string { return env[name] })
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%s: %v, want %q", flag, err, want)
		}
		if hook.refuse() == nil {
			t.Errorf("%s is accepted for files", flag)
		}
	}
}
