package store

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

const (
	// partSize is that of an upload's parts, in bytes, and what an upload needs of memory:
	// its parts go one after the other. The protocol has at most maxParts.
	partSize = 8 << 20
	maxParts = 10000
	// abortTimeout bounds the cleaning up after an upload that failed.
	abortTimeout = time.Minute
	// longBody is the size, in bytes, from which a store may respond before a request has been sent whole.
	longBody = 64 << 10
)

// Put sends a short object at once, and a long one in parts. It does without the SDK's uploader,
// which needs three times the memory, masks the first error, and reports a completed upload as
// failed if the reply is lost.
func (b *bucket) Put(ctx context.Context, name string, r io.Reader) (Info, error) {
	return putRepeatably(ctx, b, name, r, func(r io.Reader) (Info, error) { return b.put(ctx, name, r, orIfAbsent) })
}

// PutIfAbsent needs no probe, which would leave an object in a bucket that refuses deletions. Stores reject a condition
// with many different errors, so the write is repeated without the condition if the name is still free.
func (b *bucket) PutIfAbsent(ctx context.Context, name string, r io.Reader) (Info, error) {
	commit := func(write func(ifNoneMatch *string) error) error {
		err := write(aws.String("*"))
		if !mayBeRejectedCondition(err) && !errors.Is(err, ErrDenied) && !errors.Is(err, ErrNotFound) {
			return err
		}
		switch err := CheckAbsent(ctx, b, name); {
		case errors.Is(err, ErrExists):
			return errCondition
		case err != nil:
			return err
		}
		return write(nil)
	}
	return putRepeatably(ctx, b, name, r, func(r io.Reader) (Info, error) { return b.put(ctx, name, r, commit) })
}

// commitFunc chooses the condition of the request that makes an object visible, and may repeat that request.
type commitFunc func(write func(ifNoneMatch *string) error) error

func (b *bucket) put(ctx context.Context, name string, r io.Reader, commit commitFunc) (Info, error) {
	part, end, err := firstPart(r)
	switch {
	case err != nil:
		return Info{}, err
	case end:
		info := Info{Name: name, Size: int64(len(part))}
		err := commit(func(ifNoneMatch *string) (err error) {
			info.Version, err = b.putObject(ctx, name, part, s3.PutObjectInput{IfNoneMatch: ifNoneMatch})
			return err
		})
		return info, err
	}
	u := &upload{bucket: b, name: name, nonce: nonce(), buffer: part, commit: commit}
	return u.run(ctx, r)
}

// putObject writes an object in one request, with the condition and the metadata of in.
func (b *bucket) putObject(ctx context.Context, name string, data []byte, in s3.PutObjectInput) (Version, error) {
	in.Bucket, in.Key, in.Body, in.ContentMD5 = &b.bucket, b.key(name), bytes.NewReader(data), contentMD5(data)
	in.ServerSideEncryption, in.SSEKMSKeyId = types.ServerSideEncryption(b.options.ServerSideEncryption), b.kmsKeyID()
	out, err := b.api.PutObject(ctx, &in)
	if err != nil {
		return "", b.classifyWrite(err)
	}
	return Version(aws.ToString(out.ETag)), nil
}

func (b *bucket) kmsKeyID() *string {
	if b.options.KMSKeyID == "" {
		return nil
	}
	return &b.options.KMSKeyID
}

func (b *bucket) addEncryptionHeaders(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue("X-Amz-Server-Side-Encryption", string(b.options.ServerSideEncryption)))
	if key := b.options.KMSKeyID; key != "" {
		o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", key))
	}
}

// expectContinueOnRetry has a repeated write wait for the store's consent before it sends a long body. MinIO denies a write
// early and closes the connection, so a client that is still sending may see a reset instead of the denial. The first attempt
// does not wait, because that costs a round trip for each part, or seconds behind a proxy that does not relay the consent.
func expectContinueOnRetry(stack *middleware.Stack) error {
	isRetry := false // Each call has a stack of its own.
	return stack.Finalize.Add(middleware.FinalizeMiddlewareFunc("ExpectContinueOnRetry", func(
		ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler,
	) (middleware.FinalizeOutput, middleware.Metadata, error) {
		if request, ok := in.Request.(*smithyhttp.Request); ok {
			request.Header.Del("Expect") // The SDK sets this header from 2 MiB on, and does not sign it.
			if isRetry && request.ContentLength >= longBody {
				request.Header.Set("Expect", "100-continue")
				request.ProtoMajor, request.ProtoMinor = 1, 1 // net/http does not wait with the SDK's version, which is 0.0.
			}
		}
		isRetry = true
		return next.HandleFinalize(ctx, in)
	}), middleware.After)
}

// orIfAbsent repeats a denied write with If-None-Match. A policy on AWS forbids overwriting by requiring that header.
func orIfAbsent(write func(ifNoneMatch *string) error) error {
	denial := write(nil)
	if _, hasNoIdentity := errors.AsType[noIdentity](denial); hasNoIdentity || !errors.Is(denial, ErrDenied) {
		return denial
	}
	if err := write(aws.String("*")); !isRefusal(err) && !errors.Is(err, errCondition) {
		return err
	}
	return denial
}

// contentMD5 is sent with all content, since a bucket with Object Lock takes none without a sum.
func contentMD5(content []byte) *string {
	sum := md5.Sum(content)
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// firstPart reads up to partSize bytes. The buffer grows with the object, because most are small.
func firstPart(r io.Reader) (part []byte, end bool, err error) {
	for size := partSize >> 9; size <= partSize && !end && err == nil; size <<= 3 {
		buffer := make([]byte, size)
		had := copy(buffer, part)
		var n int
		n, end, err = fill(r, buffer[had:])
		part = buffer[:had+n]
	}
	return part, end, err
}

// fill reads until the buffer is full, or the source at its end. Unlike io.ReadFull it takes
// io.EOF alone for that: an io.ErrUnexpectedEOF of the source says that it was cut off.
func fill(r io.Reader, buffer []byte) (n int, end bool, err error) {
	for n < len(buffer) {
		more, err := r.Read(buffer[n:])
		n += more
		if err == io.EOF { // it is never wrapped where it is the end
			return n, true, nil
		}
		if err != nil {
			return n, false, err
		}
	}
	return n, false, nil
}

// upload is an object that is sent in parts.
type upload struct {
	bucket *bucket
	name   string
	nonce  string
	id     *string
	buffer []byte
	parts  []types.CompletedPart
	size   int64
	commit commitFunc
	// options are for the requests after the first.
	options []func(*s3.Options)
}

// run begins with a full buffer.
func (u *upload) run(ctx context.Context, r io.Reader) (info Info, err error) {
	b := u.bucket
	out, err := b.api.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
		Bucket: &b.bucket, Key: b.key(u.name), Metadata: map[string]string{metaPut: u.nonce},
		ServerSideEncryption: types.ServerSideEncryption(b.options.ServerSideEncryption), SSEKMSKeyId: b.kmsKeyID(),
	})
	if err != nil {
		return Info{}, fmt.Errorf("start the upload: %w", b.classifyWrite(err))
	}
	u.id = out.UploadId
	if err := u.send(ctx, r); err != nil {
		return Info{}, errors.Join(err, u.abort(ctx))
	}
	return u.complete(ctx)
}

func (u *upload) send(ctx context.Context, r io.Reader) error {
	for n := len(u.buffer); n > 0; {
		if err := u.part(ctx, u.buffer[:n]); err != nil {
			return err
		}
		var err error
		if n, _, err = fill(r, u.buffer); err != nil {
			return err
		}
	}
	return nil
}

func (u *upload) part(ctx context.Context, content []byte) error {
	number := int32(len(u.parts) + 1)
	if number > maxParts {
		return fmt.Errorf("the object exceeds the limit of %d bytes", int64(partSize)*maxParts)
	}
	b := u.bucket
	out, err := b.api.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: &b.bucket, Key: b.key(u.name), UploadId: u.id, PartNumber: &number, Body: bytes.NewReader(content), ContentMD5: contentMD5(content),
	}, u.options...)
	err = b.classify(err)
	// MinIO applies a policy that requires encryption to each request of an upload. AWS rejects the headers there.
	if errors.Is(err, ErrDenied) && b.options.ServerSideEncryption != "" && u.options == nil {
		u.options = append(u.options, b.addEncryptionHeaders)
		return u.part(ctx, content)
	}
	if err != nil {
		return fmt.Errorf("send part %d: %w", number, err)
	}
	u.parts = append(u.parts, types.CompletedPart{PartNumber: &number, ETag: out.ETag})
	u.size += int64(len(content))
	return nil
}

// complete makes the object visible. If the answer is lost, the object says who put it.
func (u *upload) complete(ctx context.Context) (Info, error) {
	b := u.bucket
	err := u.commit(func(ifNoneMatch *string) error {
		_, err := b.api.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: &b.bucket, Key: b.key(u.name), UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}, IfNoneMatch: ifNoneMatch,
		}, u.options...)
		return b.classify(err)
	})
	info, metadata, seen := b.stat(ctx, u.name)
	if seen == nil && metadata[metaPut] == u.nonce {
		return info, nil
	}
	if err == nil {
		return Info{}, fmt.Errorf("complete the upload: the uploaded object is missing: %w", seenError(seen))
	}
	return Info{}, errors.Join(fmt.Errorf("complete the upload: %w", err), u.abort(ctx))
}

func seenError(err error) error {
	if err == nil {
		return fmt.Errorf("%w: another writer replaced the object", ErrChanged)
	}
	return err
}

// abort frees what was sent; also when the caller has given up.
func (u *upload) abort(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	return u.bucket.abort(ctx, u.bucket.key(u.name), u.id)
}

func (b *bucket) abort(ctx context.Context, key, id *string) error {
	_, err := b.api.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &b.bucket, Key: key, UploadId: id})
	if err = b.classify(err); err != nil && !errors.Is(err, ErrNotFound) {
		return fmt.Errorf("abort the upload: %w", err)
	}
	return nil
}

// Sweep aborts uploads whose writers died.
func (b *bucket) Sweep(ctx context.Context, before time.Time) error {
	pages := s3.NewListMultipartUploadsPaginator(b.api, &s3.ListMultipartUploadsInput{Bucket: &b.bucket, Prefix: &b.prefix, MaxUploads: aws.Int32(pageSize)})
	var errs []error
	for n := 0; n < maxPages && pages.HasMorePages(); n++ {
		page, err := pages.NextPage(ctx)
		if err != nil {
			errs = append(errs, b.classify(err))
			break
		}
		for _, u := range page.Uploads {
			// SeaweedFS omits the time, and an upload of unknown age may still be running.
			if checkName(trimPrefix(u.Key, b.prefix)) == nil && u.Initiated != nil && u.Initiated.Before(before) {
				errs = append(errs, b.abort(ctx, u.Key, u.UploadId))
			}
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("remove incomplete uploads: %w", err)
	}
	return nil
}
