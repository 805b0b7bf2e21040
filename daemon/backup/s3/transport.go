package s3

import (
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// belowPath prefixes request paths with the endpoint's path, which minio has no option for. The signature
// covers the path, so each request is signed again.
type belowPath struct {
	path string
	keys *credentials.Credentials
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t belowPath) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = t.path + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	// The header has the form "… Credential=KEY/DATE/REGION/s3/aws4_request, …".
	if scope, _, signed := strings.Cut(r.Header.Get("Authorization"), "/s3/aws4_request"); signed {
		v, err := t.keys.GetWithContext(&credentials.CredContext{Context: r.Context()})
		if err != nil {
			if r.Body != nil {
				_ = r.Body.Close()
			}
			return nil, err
		}
		r.Header.Del("Authorization")
		r = signer.SignV4(*r, v.AccessKeyID, v.SecretAccessKey, v.SessionToken, scope[strings.LastIndex(scope, "/")+1:])
	}
	return t.next.RoundTrip(r)
}
