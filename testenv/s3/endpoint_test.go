package s3

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

var authorization = regexp.MustCompile(`Credential=key/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)`)

// signed reports whether r, as it arrived, has a valid signature of version 4 from the key of the tests.
func signed(r *http.Request) bool {
	m := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	if m == nil {
		return false
	}
	canonical := r.Method + "\n" + r.URL.EscapedPath() + "\n" + r.URL.RawQuery + "\n"
	for name := range strings.SplitSeq(m[2], ";") {
		value := r.Header.Get(name)
		if name == "host" {
			value = r.Host
		}
		canonical += name + ":" + value + "\n"
	}
	canonical += "\n" + m[2] + "\n" + r.Header.Get("X-Amz-Content-Sha256")
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), m[1], sha256.Sum256([]byte(canonical)))
	key := []byte("AWS4secret")
	for _, step := range append(strings.Split(m[1], "/"), text) {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(step))
		key = h.Sum(nil)
	}
	return fmt.Sprintf("%x", key) == m[3]
}

func TestOpen_UsesAndSignsThePathOfTheEndpoint(t *testing.T) {
	url, _ := serve(t, func(w http.ResponseWriter, r *http.Request) bool {
		rest, ok := strings.CutPrefix(r.URL.Path, "/storage/v1/backups/")
		if !ok || !signed(r) || !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/") {
			t.Errorf("%s %s has the wrong path, region or signature", r.Method, r.URL)
			w.WriteHeader(http.StatusForbidden)
			return true
		}
		r.URL.Path = "/backups/" + rest
		return false
	})
	t.Setenv("AWS_ENDPOINT_URL_S3", url+"/storage/v1/")
	t.Setenv("AWS_REGION", "eu-west-1")
	store := open(t)
	roundTrip(t, store, 100)
	roundTrip(t, store, large)
	if all, err := store.List(t.Context(), "objects"); err != nil || len(all) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
}
