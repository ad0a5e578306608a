package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// addressingVariable says whether the name of the bucket is a part of the path or of the host name.
const addressingVariable = "AWS_S3_ADDRESSING_STYLE"

var addressingStyles = map[string]minio.BucketLookupType{
	"": minio.BucketLookupAuto, "auto": minio.BucketLookupAuto,
	"path": minio.BucketLookupPath, "virtual": minio.BucketLookupDNS,
}

type s3 struct {
	core   *minio.Core // unlike Client, it makes one request for each call
	bucket string
	prefix string // empty, or ends in a slash

	credentials credentialChain
	hasAnswered atomic.Bool
}

// openS3 returns the store at BUCKET/PREFIX, configured by the standard AWS environment variables.
func openS3(path string) (Store, error) {
	bucket, prefix, _ := strings.Cut(path, "/")
	if err := s3utils.CheckValidBucketName(bucket); err != nil {
		return nil, fmt.Errorf("s3://%s: %w", path, err)
	}
	prefix = strings.Trim(prefix, "/")
	if prefix != "" {
		prefix += "/"
	}
	address := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com")
	endpoint, err := url.Parse(address)
	if err != nil || (endpoint.Scheme != "http" && endpoint.Scheme != "https") || len(endpoint.Path) > 1 {
		return nil, fmt.Errorf("the S3 endpoint %q is not of the form http[s]://HOST[:PORT]", address)
	}
	secure := endpoint.Scheme == "https"
	transport, err := newTransport(secure)
	if err != nil {
		return nil, err
	}
	style := os.Getenv(addressingVariable)
	lookup, ok := addressingStyles[style]
	if !ok {
		return nil, fmt.Errorf("%s is %q; expected auto, path or virtual", addressingVariable, style)
	}
	s := &s3{bucket: bucket, prefix: prefix}
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds:        credentials.New(&s.credentials),
		Secure:       secure,
		Transport:    transport,
		Region:       cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		BucketLookup: lookup,
		MaxRetries:   4,
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", address, err)
	}
	s.core.SetS3EnableDualstack(wantsDualStack(endpoint.Host))
	return s, nil
}

// wantsDualStack reports whether the user has asked for Amazon's dual-stack hosts. The library would otherwise put them
// in place of the given one, and a private network may not resolve them.
func wantsDualStack(host string) bool {
	return strings.Contains(host, ".dualstack.") || strings.EqualFold(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "true")
}

// describe adds the operation and the object to an error.
func (s *s3) describe(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	response, _ := errors.AsType[minio.ErrorResponse](err)
	switch response.Code {
	case minio.NoSuchKey:
		err = fs.ErrNotExist
	case "ObjectLockedByBucketPolicy", "RetentionPolicyNotMet", "ObjectUnderActiveHold": // R2's code, and Google's
		err = fmt.Errorf("%w: %w", ErrLocked, err)
	case "PathStyleDomainForbidden":
		err = fmt.Errorf("%w (set %s=virtual)", err, addressingVariable)
	case minio.AccessDenied:
		err = fmt.Errorf("%w: %w", fs.ErrPermission, err)
		fallthrough
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "Unauthorized":
		err = fmt.Errorf("%w (the credentials are from %s)", err, s.credentials.source.Load())
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", operation, s.bucket, s.prefix, name, err)
}

func (s *s3) List(ctx context.Context) (entries []Entry, err error) {
	err = s.retry(ctx, func() error {
		entries, err = s.list(ctx)
		return err
	})
	return entries, s.describe("list", "", err)
}

func (s *s3) list(ctx context.Context) ([]Entry, error) {
	var entries []Entry
	options := minio.ListObjectsOptions{Prefix: s.prefix, Recursive: true}
	for o := range s.core.ListObjectsIter(ctx, s.bucket, options) {
		if o.Err != nil {
			return nil, o.Err
		}
		entries = append(entries, Entry{Name: strings.TrimPrefix(o.Key, s.prefix), Size: o.Size})
	}
	return entries, ctx.Err() // the iterator ends silently when it is canceled
}

func (s *s3) Delete(ctx context.Context, name string) error {
	err := s.describe("delete", name, s.retry(ctx, func() error {
		return s.core.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
