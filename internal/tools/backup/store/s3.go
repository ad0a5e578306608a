package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	partSize = 16 << 20 // also the buffer that the upload of a stream needs
	maxParts = 10000    // S3's limit
	maxSmall = 1 << 20  // a stream up to this size is uploaded with one request
)

type s3 struct {
	client *minio.Client
	bucket string
	prefix string // empty, or ends in a slash

	hasAnswered atomic.Bool
}

// openS3 returns the store at BUCKET/PREFIX, configured by the standard AWS environment variables.
func openS3(path string) (Store, error) {
	bucket, prefix, _ := strings.Cut(path, "/")
	if bucket == "" {
		return nil, fmt.Errorf("s3://%s names no bucket", path)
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
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: credentials.NewChainCredentials([]credentials.Provider{
			&credentials.EnvAWS{},
			&credentials.FileAWSCredentials{},
			&credentials.IAM{Client: &http.Client{Timeout: 5 * time.Second}},
		}),
		Secure:     secure,
		Transport:  transport,
		Region:     cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		MaxRetries: 4,
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", address, err)
	}
	return &s3{client: client, bucket: bucket, prefix: prefix}, nil
}

// describe adds the operation and the object to an error.
func (s *s3) describe(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	switch minio.ToErrorResponse(err).Code {
	case minio.NoSuchKey:
		err = fs.ErrNotExist
	case minio.AccessDenied:
		err = fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", operation, s.bucket, s.prefix, name, err)
}

func (s *s3) Put(ctx context.Context, name string, r io.Reader) error {
	body, size, err := measure(r)
	if err == nil {
		// The size of a file is known, so its parts can grow with it.
		options := minio.PutObjectOptions{PartSize: uint64(max(partSize, size/maxParts+1))}
		options.SendContentMd5 = true // Object Lock requires a checksum, and every store knows this one
		_, err = s.client.PutObject(ctx, s.bucket, s.prefix+name, body, size, options)
	}
	return s.describe("write", name, err)
}

// measure returns a reader with the content of r and its size, or -1 for a long stream.
func measure(r io.Reader) (io.Reader, int64, error) {
	if f, ok := r.(*os.File); ok {
		info, statErr := f.Stat()
		start, seekErr := f.Seek(0, io.SeekCurrent)
		if statErr == nil && seekErr == nil && info.Mode().IsRegular() {
			size := info.Size() - start
			return io.NewSectionReader(f, start, size), size, nil
		}
	}
	r = &stream{r: r}
	head, err := io.ReadAll(io.LimitReader(r, maxSmall))
	if len(head) < maxSmall {
		return bytes.NewReader(head), int64(len(head)), err
	}
	return io.MultiReader(bytes.NewReader(head), r), -1, err
}

// A stream keeps minio-go from completing an upload with only a part of the data, which it does after
// io.ErrUnexpectedEOF and when it runs out of parts.
type stream struct {
	r    io.Reader
	size int64
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.size += int64(n)
	if s.size >= partSize*(maxParts-1) {
		return 0, errors.New("the stream is too long for one object")
	}
	if err != nil && err != io.EOF {
		return 0, fmt.Errorf("read the content: %w", err)
	}
	return n, err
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
	for o := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if o.Err != nil {
			return nil, o.Err
		}
		entries = append(entries, Entry{Name: strings.TrimPrefix(o.Key, s.prefix), Size: o.Size})
	}
	return entries, ctx.Err() // the iterator ends silently when it is canceled
}

func (s *s3) Delete(ctx context.Context, name string) error {
	err := s.describe("delete", name, s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
