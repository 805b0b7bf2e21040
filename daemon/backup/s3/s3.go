// Package s3 keeps backups in a bucket of S3, or of a store that speaks its protocol.
//
// Only tidalctl links it: members need no credentials, and no client of an object store.
package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// Scheme begins the URL of a bucket.
const Scheme = place.BucketScheme

// The region of a bucket is asked for up to regionAttempts times, regionPause apart.
const (
	regionAttempts = 10
	regionPause    = 500 * time.Millisecond
)

// Store is a store in a bucket.
type Store struct {
	c              *minio.Client
	chain          *chain
	bucket, prefix string
	warning        string
}

// Warning describes an AWS setting that the store ignores. It is empty if there is none.
func (s *Store) Warning() string { return s.warning }

// Open returns the store at place, s3://BUCKET/PREFIX, and makes no request. Credentials come from the environment
// (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY), the profile in the files of the AWS tools, or the role of the machine.
// AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's endpoint_url names another service than that of AWS, and
// AWS_REGION the region, as does the profile for such a service.
func Open(place string) (*Store, error) {
	return OpenThrough(place, func(t *http.Transport) http.RoundTripper { return t })
}

// OpenThrough is Open with the transport that wrap returns for the requests to the bucket.
func OpenThrough(place string, wrap func(*http.Transport) http.RoundTripper) (*Store, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(place, Scheme), "/")
	if bucket == "" {
		return nil, fmt.Errorf("%q has no bucket name: expected %sBUCKET/PREFIX", place, Scheme)
	}
	home, _ := os.UserHomeDir() // A service may have none.
	profile := readProfile(os.Getenv, home)
	endpoint, err := chooseEndpoint(os.Getenv, profile)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	sources, err := chooseSources(os.Getenv, profile)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	s := &Store{chain: &chain{sources: sources}, bucket: bucket, prefix: strings.Trim(prefix, "/")}
	s.warning = ignoredRoleWarning(profile, sources)
	options := &minio.Options{Secure: endpoint.Scheme == "https", Region: chooseRegion(os.Getenv, profile, endpoint), Creds: credentials.New(s.chain)}
	transport, err := minio.DefaultTransport(options.Secure)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	s.chain.client = &http.Client{Transport: transport.Clone()}
	options.Transport = wrap(transport)
	if endpoint.Path != "" {
		options.Transport = belowPath{path: endpoint.Path, keys: options.Creds, next: options.Transport}
		options.BucketLookup = minio.BucketLookupPath
	}
	if s.c, err = minio.New(endpoint.Host, options); err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	return s, nil
}

// findRegion asks for the region of the bucket, unless it is known. minio would ask by itself, but gives up
// on that one request after a broken connection, or a 503 without one of the codes of S3, such as that of a proxy.
func (s *Store) findRegion(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		_, err := s.c.GetBucketLocation(ctx, s.bucket)
		status := minio.ToErrorResponse(err).StatusCode
		_, broken := errors.AsType[*url.Error](err)
		if attempt == regionAttempts || !broken && status < http.StatusInternalServerError && status != http.StatusTooManyRequests {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(regionPause):
		}
	}
}

func (s *Store) key(name string) string { return path.Join(s.prefix, name) }

// Sync implements backup.Store: a bucket has a file for good once it has accepted it.
func (s *Store) Sync(context.Context, []string) error { return nil }

// Open implements backup.Store.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, err := s.OpenAt(ctx, name, 0)
	return body, err
}

// OpenAt reads a file from a byte offset on. start is where the body begins: at 0 if the service ignores ranges.
func (s *Store) OpenAt(ctx context.Context, name string, offset int64) (body io.ReadCloser, start int64, err error) {
	if err := s.findRegion(ctx); err != nil {
		return nil, 0, s.explain("read", name, err)
	}
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body, _, header, err := minio.Core{Client: s.c}.GetObject(ctx, s.bucket, s.key(name), options)
	if header.Get("Content-Range") != "" {
		start = offset
	}
	return body, start, s.explain("read", name, err)
}

// List implements backup.Store.
func (s *Store) List(ctx context.Context, prefix string) ([]backup.Entry, error) {
	if err := s.findRegion(ctx); err != nil {
		return nil, s.explain("list", prefix, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the listing after an error
	var all []backup.Entry
	for o := range s.c.ListObjects(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.key(prefix) + "/", Recursive: true}) {
		if o.Err != nil {
			return nil, s.explain("list", prefix, o.Err)
		}
		name := strings.TrimPrefix(strings.TrimPrefix(o.Key, s.prefix), "/")
		all = append(all, backup.Entry{Name: name, Bytes: o.Size, Modified: o.LastModified})
	}
	return all, nil
}

// Remove implements backup.Store.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := s.findRegion(ctx); err != nil {
		return s.explain("remove", name, err)
	}
	return s.explain("remove", name, s.c.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{}))
}

// explain says what failed. That an object is missing is fs.ErrNotExist.
func (s *Store) explain(what, name string, err error) error {
	if err == nil {
		return nil
	}
	switch r := minio.ToErrorResponse(err); {
	case r.Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case r.StatusCode == http.StatusForbidden:
		if advice := s.chain.advice.Load(); advice != nil {
			err = fmt.Errorf("%w: %s", err, *advice)
		}
	}
	return fmt.Errorf("%s %s%s/%s: %w", what, Scheme, s.bucket, s.key(name), err)
}
