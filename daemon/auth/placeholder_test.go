package auth

import (
	"strings"
	"testing"
)

func TestLoadKeys_RefusesPlaceholders(t *testing.T) {
	t.Parallel()
	for cause, fields := range map[string][]string{
		"a placeholder": {
			"REPLACE_WITH_YOUR_KEY", "REPLACE_WITH_GATEWAY_KEY", "your-api-key-here", "ChangeMeChangeMe", "gateway-key-goes-here",
			"xxxxxxxxxxxxxxxxxxxxxxxx", "XXXXXXXX-XXXX-XXXX-XXXX-XXXXXXXXXXXX", `"REPLACE_WITH_YOUR_KEY"`, `"<put-the-key-here>"`,
		},
		"a variable that was not expanded": {
			"%TIDAL_GATEWAY_KEY%", "$TIDAL_GATEWAY_KEY", "$(TIDAL_GATEWAY_KEY)", "${TIDAL_GATEWAY_KEY:-}", "$env:TIDAL_GATEWAY_KEY", "@TIDAL_GATEWAY_KEY@",
			"__TIDAL_GATEWAY_KEY__", "{{.Values.gatewayKey}}", "{{.Values.gatewayKey|quote}}", "${{secrets.GATEWAY_KEY}}",
		},
		"a file path": {"/etc/tidal/api.keys", "/run/secrets/gateway", "./secrets/gateway.key", "~/.tidal/gateway", "/data/tidal/api.keys", `C:\ProgramData\tidal\api.keys`},
	} {
		for _, field := range fields {
			for _, line := range []string{field, "other read " + field} {
				_, err := LoadKeys(write(t, 0o600, "gateway read "+secretA+"\n"+line+"\n"), "")
				if err == nil || !strings.Contains(err.Error(), "line 2: ") || !strings.Contains(err.Error(), cause+" is not a key") || strings.Contains(err.Error(), field) {
					t.Errorf("%s: got %v, want an error that line 2 is %s, without its text", line, err, cause)
				}
			}
		}
	}
}

// A key that only resembles a mistake works as it is written.
func TestLoadKeys_KeepsDoubtfulKeys(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`q read "` + secretA + `"`:             "line 1: the quotes are part of the key",
		"q read '" + secretA + "'":             "line 1: the quotes are part of the key",
		"q read changeme-" + secretA:           "line 1: the key looks like a placeholder",
		"q read r:read:" + secretA:             "",
		"q read gateway:" + secretA:            "",
		"/9f86D081+84c7D659a2/Q==":             "",
		"q read /etc/D081k84c7D659a2FeQ==":     "",
		"q read /correct/horse/battery/staple": "",
		"q read change-is-the-only-constant":   "",
		"q read your-dog-ate-my-key":           "",
		"q read the-secret-api-key":            "",
		"q read $ecretPassphrase2026":          "",
		"q read xxxx9f86d081884c7d65xxx":       "",
	} {
		k, err := LoadKeys(write(t, 0o600, line+"\n"), "")
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		fields := strings.Fields(line)
		if _, ok := k.Find(fields[len(fields)-1]); !ok {
			t.Errorf("%s: the key does not work", line)
		}
		if got := strings.Join(k.Doubts(), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" || strings.Contains(got, secretA) {
			t.Errorf("%s: the doubts are %q, want %q without the key", line, got, want)
		}
	}
}
