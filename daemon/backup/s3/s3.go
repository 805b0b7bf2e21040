// Package s3 keeps backups in a bucket of S3, or of a store that speaks its protocol.
//
// Only tidalctl links it: members need no credentials, and no client of an object store.
package s3

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Scheme begins the URL of a bucket.
const Scheme = "s3://"

// partBytes is the size of the parts of a large file. One is in memory at a time.
const partBytes = 64 << 20

// Store is a store in a bucket.
type Store struct {
	c              *minio.Client
	bucket, prefix string
}

// Open returns the store at place, s3://BUCKET/PREFIX. Credentials come from the usual places: the environment
// (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY), the file of the AWS tools, or the role of the machine. AWS_ENDPOINT_URL names
// another store than that of AWS, and AWS_REGION the region.
func Open(place string) (*Store, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(place, Scheme), "/")
	if bucket == "" {
		return nil, fmt.Errorf("%q names no bucket: expected %sBUCKET/PREFIX", place, Scheme)
	}
	endpoint := os.Getenv("AWS_ENDPOINT_URL")
	if endpoint == "" {
		endpoint = "https://s3.amazonaws.com"
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL is %q; expected https://HOST", endpoint)
	}
	c, err := minio.New(u.Host, &minio.Options{
		Secure: u.Scheme == "https", Region: os.Getenv("AWS_REGION"),
		Creds: credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{}}),
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	return &Store{c: c, bucket: bucket, prefix: strings.Trim(prefix, "/")}, nil
}

func (s *Store) key(name string) string { return path.Join(s.prefix, name) }

// Put implements backup.Store.
func (s *Store) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	_, err := s.c.PutObject(ctx, s.bucket, s.key(name), r, size, minio.PutObjectOptions{ContentType: "application/octet-stream", PartSize: partBytes})
	return s.explain("write", name, err)
}

// Sync implements backup.Store: a bucket has a file for good once it has accepted it.
func (s *Store) Sync(context.Context, []string) error { return nil }

// Open implements backup.Store.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	o, err := s.c.GetObject(ctx, s.bucket, s.key(name), minio.GetObjectOptions{})
	if err == nil {
		_, err = o.Stat() // the request is made here
	}
	if err != nil {
		return nil, s.explain("read", name, err)
	}
	return o, nil
}

// List implements backup.Store.
func (s *Store) List(ctx context.Context, prefix string) ([]backup.Entry, error) {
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
		err = fmt.Errorf("%w: the credentials do not permit it (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY)", err)
	}
	return fmt.Errorf("%s %s%s/%s: %w", what, Scheme, s.bucket, s.key(name), err)
}
