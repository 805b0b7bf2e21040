package auth

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf16"
)

// None of these lines becomes a key with all roles.
func TestLoadKeys_RefusesWhatIsPlainlyNoKey(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"[production-clients]", "[[clients.production]]", "[ProductionClients2026]", "<production-clients>", "(production_clients)",
		"--------------------", "====================", "|------|-------|-----|", "+------+-------+-----+", "*~*~*~*~*~*~*~*~*~",
		"==Production-Clients==", "**production-clients**", "---PRODUCTION-KEYS---", "production_clients:", "-----production-eu",
		"//production-clients", ";production-clients", "/*production-clients*/", "<!--production-clients-->",
		"name,roles,key,comment", `"Name";"Roles";"Key"`, "|NAME|ROLES|KEY|OWNER|",
		"gateway,read," + secretB, `gateway,"read,write",` + secretB, "gateway;Read;" + secretB, "|gateway|read|" + secretB + "|",
		"TIDAL_API_KEY=" + secretB, "${TIDAL_GATEWAY_KEY}", "{{gateway_api_key}}",
		"https://wiki.example.com/keys", "platform-team@example.com", "2026-03-04T05:06:07Z",
		"production-clients", "ProductionClients2026", "production_clients_2026", "k8s-prod-eu1-clients-v2", "KeysForTheWebAppInProd",
		"PRODUCTIONCLIENTSINEUROPE27", "correct-horse-battery-staple", "MyVerySecretKey2026!", "aaaaaaaaaaaaaaaa", "1234567890123456",
		"2026-03-04-2026-12-31", "gateway:read:" + secretB, "gateway:" + secretB, "gateway=" + secretB, "gateway-read-9f86d081884c7d65",
		"'" + secretB + "'",
		"gatewayread9f86d081884c7d659a2feaa0c55ad015", "gateway9f86d081884c7d659a2feaa0c55ad015", "GATEWAYREAD9F86D081884C7D659A2FEAA0C55AD015",
		"gateway_9f86d081884c7d65", "db-9f86d081884c7d65", "9f86d081884c7d659a2feaa0c55ad015gateway", "public_" + shopKey,
		"gateway550e8400-e29b-41d4-a716-446655440000", "gatewayreadn4bQgYhMfWWaL-qgxVrQFaO_TxsrC4Is0V1sFbDwCgg",
		"gatewayn4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg=",
		"other read <put-the-key-here>", "other read ****************",
	} {
		_, err := LoadKeys(write(t, 0o600, "gateway read "+secretA+"\n"+line+"\n"), "")
		if err == nil || !strings.Contains(err.Error(), "line 2: ") || !strings.Contains(err.Error(), "is not a key") || strings.Contains(err.Error(), line) {
			t.Errorf("%s: got %v, want an error that line 2 is no key, without its text", line, err)
		}
	}
}

// A generated secret is a key by itself. One that a person has chosen is a key on a line with a name.
func TestNotAKey_AcceptsRealKeys(t *testing.T) {
	t.Parallel()
	generated := []string{"9f86d081884c7d65", "550e8400-e29b-41d4-a716-446655440000", "550E8400-E29B-41D4-A716-446655440000", "MZXW6YTB2OI7QK4RLD5NUE3HGA"}
	chosen := []string{
		"correct-horse-battery-staple", "MyVerySecretKey2026!", "aaaaaaaaaaaaaaaa", "1234567890123456", "[9f86d081884c7d659a2f]",
		`"9f86d081884c7d65"`, "gateway:9f86d081884c7d65", "read-write-9f86d081884c7d65", ";9f86d081884c7d659a2f", "sk_live_9f86d081884c7d65",
	}
	random := rand.NewChaCha8([32]byte{})
	for range 5000 {
		b := make([]byte, 32)
		_, _ = random.Read(b) // never fails
		generated = append(generated, hex.EncodeToString(b), hex.EncodeToString(b[:16]), base64.StdEncoding.EncodeToString(b), base64.RawURLEncoding.EncodeToString(b))
		generated = append(generated, base64.StdEncoding.EncodeToString(b[:16]), base64.StdEncoding.EncodeToString(b[:24]))
		for i := range b {
			b[i] = '!' + b[i]%('~'-'!'+1)
		}
		chosen = append(chosen, string(b[:16]))
	}

	for _, key := range generated {
		if what := notAKey(key, true); what != "" {
			t.Errorf("%s is taken for %s", key, what)
		}
	}
	for _, key := range chosen {
		if what := notAKey(key, false); what != "" {
			t.Errorf("with a name, %s is taken for %s", key, what)
		}
	}
}

func TestLoadKeys_AsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	const text = "# keys\ngateway read " + secretA + "\non-call operate " + secretB + "\n"
	wide := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, u := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	for name, file := range map[string]string{
		"UTF-16":                 wide(binary.LittleEndian),
		"UTF-16, big-endian":     wide(binary.BigEndian),
		"carriage returns alone": strings.ReplaceAll(text, "\n", "\r"),
		"joined files":           "\ufeff" + strings.Replace(text, "on-call", "\ufeff# more\r\n\ufeffon-call", 1),
	} {
		k, err := LoadKeys(write(t, 0o600, file), "")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		a, _ := k.Find(secretA)
		b, _ := k.Find(secretB)
		if a.String() != "gateway (read)" || b.String() != "on-call (operate)" || k.Warning() != "" {
			t.Errorf("%s: the keys are %s and %s, the warning is %q", name, a, b, k.Warning())
		}
	}
}
