package forward

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"strings"
	"testing"
)

func TestWebhook_KeyFiles(t *testing.T) {
	t.Parallel()
	b64 := base64.StdEncoding.EncodeToString
	v1 := func(secret string) string {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte("id.1.[]"))
		return "v1," + b64(mac.Sum(nil))
	}
	a, b, long := strings.Repeat("\xfb\xff", 16), strings.Repeat("b", 48), strings.Repeat("c", 64)
	secA, secB, secLong := "whsec_"+b64([]byte(a)), "whsec_"+b64([]byte(b)), b64([]byte(long))
	private := ed25519.NewKeyFromSeed([]byte(a))
	v1a := "v1a," + b64(ed25519.Sign(private, []byte("id.1.[]")))
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	for content, want := range map[string]string{
		plainSecret + "\n":             v1(plainSecret),
		"# a plain secret with spaces": v1("# a plain secret with spaces"),
		a + "\n" + a:                   v1(a + "\n" + a),
		plainSecret + "\n" + b:         v1(plainSecret+"\n"+b) + " " + v1(plainSecret) + " " + v1(b),
		secA:                           v1(a),
		"\ufeff" + secA + "\r\n":       v1(a),
		"\xff\xfe" + strings.Join(strings.Split(secA+"\r\n", ""), "\x00") + "\x00": v1(a),
		"whsec_" + base64.RawURLEncoding.EncodeToString([]byte(a)):                 v1(a),
		"whsec_" + secLong[:64] + "\n" + secLong[64:] + "\n":                       v1(long),
		`export SECRET="` + secA + `"`:                                             v1(a),
		"# new\n" + secB + "\n\n" + secA + " # old\n":                              v1(b) + " " + v1(a),
		secB + "\n" + secA:              v1(b) + " " + v1(a),
		secB + " " + secA:               v1(b) + " " + v1(a),
		secA + "\n" + plainSecret:       v1(a) + " " + v1(plainSecret),
		"whsk_" + b64(private.Seed()):   v1a,
		secA + "\nwhsk_" + b64(private): v1(a) + " " + v1a,
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})): v1a,
	} {
		if got, err := sign([]*settingsFile{{path: fileWith(t, content)}}, "id", "1", []byte("[]")); got != want {
			t.Errorf("%q: %q, want %q (%v)", content, got, want, err)
		}
	}
	for content, want := range map[string]string{
		"":                             "0 bytes, expected at least 24",
		"whsec_":                       "0 bytes, expected at least 24",
		secA + "\nwhsec_hush":          "line 2: the secret has 3 bytes",
		"whsec_hush!":                  "not base64",
		"whpk_" + b64(private[32:]):    "public key",
		"whsk_hush":                    "expected 32 or 64",
		"whsk_" + secLong:              "second half",
		"-----BEGIN hush":              "not PEM",
		strings.Repeat("hush", 20_000): "more than 65536 bytes",
	} {
		_, err := To("f", "http://127.0.0.1/", fileWith(t, content))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%.40q: %v, want %q", content, err, want)
		}
	}
}
