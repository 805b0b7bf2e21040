// Package bucket opens backup stores in S3 buckets, with transfers that survive an unreliable network.
package bucket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client/resume"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/s3"
)

// Store is an S3 store that resumes stalled or broken transfers. The S3 client retries failed requests, so
// an upload resumes at the same part and a listing at the same page.
type Store struct{ *s3.Store }

// Open opens the bucket at place, which is s3://BUCKET/PREFIX, with the credentials in the environment.
func Open(place string) (backup.Store, error) {
	s, err := s3.OpenThrough(place, func(t *http.Transport) http.RoundTripper {
		t.ResponseHeaderTimeout = 0
		return waits.TransportTo("the backup store "+place, resume.Transport{Next: t})
	})
	if err != nil {
		return nil, err
	}
	return Store{s}, nil
}

// Open implements backup.Store.
func (b Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return resume.Download{Request: func(ctx context.Context, offset int64) (io.ReadCloser, int64, error) {
		return b.OpenAt(ctx, name, offset)
	}}.Open(ctx)
}

// List implements backup.Store.
func (b Store) List(ctx context.Context, prefix string) (all []backup.Entry, err error) {
	err = resume.Call(ctx, func(ctx context.Context) (err error) {
		all, err = b.Store.List(ctx, prefix)
		return err
	})
	return all, err
}

// Remove implements backup.Store.
func (b Store) Remove(ctx context.Context, name string) error {
	return resume.Call(ctx, func(ctx context.Context) error { return b.Store.Remove(ctx, name) })
}

// Put implements backup.Store.
//
// If a request succeeds but its response is lost, the retry may be rejected, either because the multipart
// upload is already complete or because the bucket forbids overwrites. Put therefore treats a rejection as
// success if the bucket holds exactly these bytes.
func (b Store) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	sent := &summedReader{r: r, sum: blake3.New()}
	err := resume.Call(ctx, func(ctx context.Context) error { return b.Store.Put(ctx, name, sent, size) })
	// A prune lock is rewritten to refresh its timestamp, so matching contents prove nothing.
	if _, refused := Refusal(err); refused && sent.whole && !strings.Contains(name, "locks/prune-") && b.has(ctx, name, sent.sum.Sum(nil)) {
		return nil
	}
	return err
}

// has reports whether the named file is readable and its BLAKE3 hash equals sum.
func (b Store) has(ctx context.Context, name string, sum []byte) bool {
	r, err := b.Open(ctx, name)
	if err != nil {
		return false
	}
	stored := blake3.New()
	_, err = io.Copy(stored, r)
	return errors.Join(err, r.Close()) == nil && bytes.Equal(stored.Sum(nil), sum)
}

type summedReader struct {
	r     io.Reader
	sum   *blake3.Hasher
	whole bool // r was read to EOF
}

func (s *summedReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	_, _ = s.sum.Write(p[:n]) // A hash never returns an error.
	s.whole = errors.Is(err, io.EOF)
	return n, err
}

// Refusal returns the S3 error code in err. ok is false if err is not an S3 error response.
func Refusal(err error) (code string, ok bool) {
	r, ok := errors.AsType[minio.ErrorResponse](err)
	return r.Code, ok
}
