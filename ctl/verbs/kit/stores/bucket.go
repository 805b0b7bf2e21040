package stores

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl/client/resume"
	"github.com/tidaldb/tidal/ctl/waits"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/s3"
)

// bucket is a store in a bucket whose transfers are continued if they stall or break. The S3 client repeats a request that has
// failed, so an upload continues with the same part, and a listing with the same page.
type bucket struct{ *s3.Store }

func openBucket(place string) (backup.Store, error) {
	s, err := s3.OpenThrough(place, func(t *http.Transport) http.RoundTripper {
		t.ResponseHeaderTimeout = 0
		return waits.TransportTo("the backup store "+place, resume.Transport{Next: t})
	})
	if err != nil {
		return nil, err
	}
	return bucket{s}, nil
}

// Open implements backup.Store.
func (b bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return resume.Download{Request: func(ctx context.Context, offset int64) (io.ReadCloser, int64, error) {
		return b.OpenAt(ctx, name, offset)
	}}.Open(ctx)
}

// List implements backup.Store.
func (b bucket) List(ctx context.Context, prefix string) (all []backup.Entry, err error) {
	err = resume.Call(ctx, func(ctx context.Context) (err error) {
		all, err = b.Store.List(ctx, prefix)
		return err
	})
	return all, err
}

// Remove implements backup.Store.
func (b bucket) Remove(ctx context.Context, name string) error {
	return resume.Call(ctx, func(ctx context.Context) error { return b.Store.Remove(ctx, name) })
}

// Put implements backup.Store. A request whose response was lost has had its effect, and its repetition is refused if it completes
// a multipart upload or if the bucket forbids overwriting. So a refusal counts as a success if the bucket has exactly these bytes.
func (b bucket) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	sent := &summedReader{r: r, sum: blake3.New()}
	err := resume.Call(ctx, func(ctx context.Context) error { return b.Store.Put(ctx, name, sent, size) })
	// The lock of a prune is written again for the sake of its time, which equal bytes do not prove.
	if _, refused := refusal(err); refused && sent.whole && !strings.Contains(name, "locks/prune-") && b.has(ctx, name, sent.sum.Sum(nil)) {
		return nil
	}
	return err
}

// has reports whether the file name can be read and has a BLAKE3.
func (b bucket) has(ctx context.Context, name string, sum []byte) bool {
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
	whole bool // r has ended without an error
}

func (s *summedReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	_, _ = s.sum.Write(p[:n]) // A hash never returns an error.
	s.whole = errors.Is(err, io.EOF)
	return n, err
}

// refusal returns the code of S3 with which a bucket has responded; false: err is no response of a bucket.
func refusal(err error) (code string, ok bool) {
	r, ok := errors.AsType[minio.ErrorResponse](err)
	return r.Code, ok
}
