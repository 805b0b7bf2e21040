package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/minio/minio-go/v7"
)

// findRegion makes up to regionAttempts attempts, regionPause apart.
const (
	regionAttempts = 10
	regionPause    = 500 * time.Millisecond
)

// defaultRegion is the region to sign for while the bucket's region is unknown.
const defaultRegion = "us-east-1"

// Cloudflare R2 rejects the names of AWS regions with invalidRegionName. It accepts autoRegion for every bucket.
const (
	invalidRegionName = "InvalidRegionName"
	autoRegion        = "auto"
)

// newClient returns a client that signs requests for region and, on AWS, sends them to that region's host. If
// region is empty, the client looks it up. All clients of a store share their connections and credentials.
func (s *Store) newClient(region string) (*minio.Client, error) {
	options := s.options
	options.Region = region
	client, err := minio.New(s.host, &options)
	if err != nil {
		return nil, err
	}

	client.SetS3EnableDualstack(s.dualStack) // minio's default is true.
	return client, nil
}

// inRegion calls send with a client for the bucket's region. If the service reports that the region is wrong,
// inRegion calls send once more with a client for the right region, and keeps that client for later calls.
//
// minio cannot do this itself: it never follows a redirect, and never corrects a region that it was given.
func (s *Store) inRegion(ctx context.Context, send func(minio.Core) error) error {
	client := s.client.Load()
	err := s.findRegion(ctx, client)
	if err == nil {
		err = send(minio.Core{Client: client})
	}
	if !isWrongRegion(err) {
		return err
	}

	region := s.regionToRetry(ctx, client, minio.ToErrorResponse(err))
	if region == "" {
		return err
	}
	client, err = s.newClient(region)
	if err != nil {
		return err
	}

	err = send(minio.Core{Client: client})
	if isWrongRegion(err) {
		return fmt.Errorf("the bucket is in region %q, but the endpoint also refused a request for that region: %w", region, err)
	}
	s.client.Store(client)
	return err
}

// regionToRetry returns the region to use after the service has rejected client's, or "" if it is unknown.
func (s *Store) regionToRetry(ctx context.Context, client *minio.Client, rejection minio.ErrorResponse) string {
	switch {
	case rejection.Code == invalidRegionName:
		return autoRegion
	case rejection.Region != "":
		return rejection.Region
	}
	return s.regionFromHeadBucket(ctx, client)
}

// isWrongRegion reports whether err rejects a request that was sent to, or signed for, the wrong region. It is
// not enough that err names a region, because MinIO names its own in every response.
func isWrongRegion(err error) bool {
	response := minio.ToErrorResponse(err)
	switch response.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect:
		return true
	}
	switch response.Code {
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, invalidRegionName, "IllegalLocationConstraintException":
		return true
	}
	return false
}

// regionFromHeadBucket returns the region that the service names when it rejects a HeadBucket request, or "".
// Unlike GetBucketLocation, this needs no permission.
func (s *Store) regionFromHeadBucket(ctx context.Context, client *minio.Client) string {
	// A client whose lookup fails sends no other requests.
	if _, err := client.GetBucketLocation(ctx, s.bucket); err != nil {
		client, err = s.newClient(defaultRegion)
		if err != nil {
			return ""
		}
	}

	_, err := client.BucketExists(ctx, s.bucket)
	return minio.ToErrorResponse(err).Region
}

// findRegion makes client look up the bucket's region, unless it already has one. minio would do so on demand,
// but does not retry that request after a broken connection, or after a 503 from a proxy.
func (s *Store) findRegion(ctx context.Context, client *minio.Client) error {
	for attempt := 1; ; attempt++ {
		_, err := client.GetBucketLocation(ctx, s.bucket)
		status := minio.ToErrorResponse(err).StatusCode
		_, broken := errors.AsType[*url.Error](err)
		transient := broken || status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
		if !transient || attempt == regionAttempts {
			return err
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(regionPause):
		}
	}
}
