// Package s3 keeps backups in a bucket of S3, or of a store that speaks its protocol.
//
// Only tidalctl links it: members need no credentials, and no client of an object store.
package s3

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// Scheme begins the URL of a bucket.
const Scheme = place.BucketScheme

// Store is a store in a bucket.
type Store struct {
	host           string
	dualStack      bool // On AWS, requests go to the hosts that also have IPv6 addresses.
	options        minio.Options
	client         atomic.Pointer[minio.Client] // replaced when the service reports another region; see inRegion
	chain          *chain
	bucket, prefix string
	warnings       []string
}

// Warning describes the AWS settings that the store ignores. It is empty if there are none.
func (s *Store) Warning() string { return strings.Join(s.warnings, "; ") }

// Open returns the store at place, s3://BUCKET/PREFIX, and makes no request. Credentials come from the environment
// (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY), the profile in the files of the AWS tools, or the role of the machine.
// AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's endpoint_url selects a service other than AWS. The
// configured region is only a first guess: the store switches to the region that the service reports.
func Open(place string) (*Store, error) {
	return OpenThrough(place, func(t *http.Transport) http.RoundTripper { return t })
}

// OpenThrough is Open with the transport that wrap returns for the requests to the bucket.
func OpenThrough(place string, wrap func(*http.Transport) http.RoundTripper) (*Store, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(place, Scheme), "/")
	if bucket == "" {
		return nil, fmt.Errorf("%q has no bucket name: expected %sBUCKET/PREFIX", place, Scheme)
	}
	if err := s3utils.CheckValidBucketName(bucket); err != nil { // Every request would fail, which looks like an outage.
		return nil, fmt.Errorf("%q is not a valid bucket name: %w", bucket, err)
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

	s := &Store{host: endpoint.Host, chain: &chain{sources: sources}, bucket: bucket, prefix: strings.Trim(prefix, "/")}
	s.dualStack = chooseDualStack(os.Getenv, profile, endpoint)
	if warning := ignoredRoleWarning(profile, sources); warning != "" {
		s.warnings = append(s.warnings, warning)
	}
	s.options = minio.Options{Secure: endpoint.Scheme == "https", Creds: credentials.New(s.chain)}

	transport, err := minio.DefaultTransport(s.options.Secure)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	if warning := trustCABundle(transport, os.Getenv, profile); warning != "" {
		s.warnings = append(s.warnings, warning)
	}
	s.chain.client = &http.Client{Transport: transport.Clone()}
	s.options.Transport = wrap(transport)
	if endpoint.Path != "" {
		s.options.Transport = belowPath{path: endpoint.Path, keys: s.options.Creds, next: s.options.Transport}
		s.options.BucketLookup = minio.BucketLookupPath
	}

	client, err := s.newClient(chooseRegion(os.Getenv, profile, endpoint))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, err)
	}
	s.client.Store(client)
	return s, nil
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
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}

	var header http.Header
	err = s.inRegion(ctx, func(core minio.Core) (err error) {
		body, _, header, err = core.GetObject(ctx, s.bucket, s.key(name), options)
		return err
	})
	if header.Get("Content-Range") != "" {
		start = offset
	}
	return body, start, s.explain("read", name, err)
}

// List implements backup.Store.
func (s *Store) List(ctx context.Context, prefix string) ([]backup.Entry, error) {
	var all []backup.Entry
	err := s.inRegion(ctx, func(core minio.Core) (err error) {
		all, err = s.list(ctx, core.Client, prefix)
		return err
	})
	return all, s.explain("list", prefix, err)
}

func (s *Store) list(ctx context.Context, client *minio.Client, prefix string) ([]backup.Entry, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the listing after an error
	var all []backup.Entry
	for o := range client.ListObjects(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.key(prefix) + "/", Recursive: true}) {
		if o.Err != nil {
			return nil, o.Err
		}
		name := strings.TrimPrefix(strings.TrimPrefix(o.Key, s.prefix), "/")
		all = append(all, backup.Entry{Name: name, Bytes: o.Size, Modified: o.LastModified})
	}

	// minio may end a canceled listing without an error.
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return all, nil
}

// Remove implements backup.Store.
func (s *Store) Remove(ctx context.Context, name string) error {
	err := s.inRegion(ctx, func(core minio.Core) error {
		return core.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{})
	})
	if isAlreadyRemoved(err) {
		return nil
	}
	return s.explain("remove", name, err)
}

// isAlreadyRemoved reports whether a deletion failed because the object does not exist. AWS reports success in
// that case, but Google Cloud Storage responds with NoSuchKey.
func isAlreadyRemoved(err error) bool {
	response := minio.ToErrorResponse(err)
	// minio also reports NoSuchKey for a 404 without an S3 error document. That may come from a proxy, and says
	// nothing about the object.
	hasErrorDocument := response.XMLName.Local == "Error"
	return hasErrorDocument && response.Code == minio.NoSuchKey
}

// explain says what failed. That an object is missing is fs.ErrNotExist.
func (s *Store) explain(what, name string, err error) error {
	if err == nil {
		return nil
	}
	_, unknownCA := errors.AsType[x509.UnknownAuthorityError](err)
	switch r := minio.ToErrorResponse(err); {
	case unknownCA:
		err = fmt.Errorf("%w; to trust a private CA, set AWS_CA_BUNDLE to its PEM file", err)
	case r.Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case strings.Contains(r.Code, "Quota"): // Ceph reports this with the same status as a missing permission.
		err = fmt.Errorf("%w: the bucket is over its quota; raise it, because even a prune has to write a lock file", err)
	case r.StatusCode == http.StatusForbidden:
		if advice := s.chain.advice.Load(); advice != nil {
			err = fmt.Errorf("%w: %s", err, *advice)
		}
	}
	return fmt.Errorf("%s %s%s/%s: %w", what, Scheme, s.bucket, s.key(name), err)
}
