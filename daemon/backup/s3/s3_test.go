package s3

import (
	"net/http"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func TestOpen_RefusesAnInvalidBucketName(t *testing.T) {
	for _, place := range []string{"s3://b/orders", "s3://my bucket/orders", "s3://10.0.0.1/orders"} {
		if _, err := Open(place); err == nil || !strings.Contains(err.Error(), "not a valid bucket name") {
			t.Errorf("%s: %v", place, err)
		}
	}
}

func TestExplain_DoesNotBlameTheCredentialsForAQuota(t *testing.T) {
	s := &Store{bucket: "backups", chain: &chain{}}
	s.chain.advice.Store(new("the credentials do not permit it"))

	for code, want := range map[string]string{"QuotaExceeded": "over its quota", "AccessDenied": "the credentials"} {
		err := s.explain("write", "locks/a", minio.ErrorResponse{StatusCode: http.StatusForbidden, Code: code})
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", code, err, want)
		}
	}
}
