package store

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"k8s.io/utils/ptr"
)

// metaWriter is metaPut for Azure, which allows no dash in the name.
const metaWriter = "quorateput"

// Put sends a short object at once, and a long one in blocks. It does without the SDK's uploader,
// which allocates a whole block for every object, and leaves the blocks of a failed upload behind.
func (a *azure) Put(ctx context.Context, name string, r io.Reader) (Info, error) {
	return putRepeatably(ctx, a, name, r, func(r io.Reader) (Info, error) { return a.put(ctx, name, r, nil) })
}

func (a *azure) PutIfAbsent(ctx context.Context, name string, r io.Reader) (Info, error) {
	return putRepeatably(ctx, a, name, r, func(r io.Reader) (Info, error) { return a.put(ctx, name, r, ifAbsent()) })
}

// Sweep does nothing, because Azure removes uncommitted blocks after a week.
func (*azure) Sweep(context.Context, time.Time) error { return nil }

func ifAbsent() *blob.AccessConditions {
	return &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
}

func (a *azure) put(ctx context.Context, name string, r io.Reader, condition *blob.AccessConditions) (Info, error) {
	part, end, err := firstPart(r)
	info := Info{Name: name, Size: int64(len(part))}
	switch {
	case err != nil:
	case end:
		info.Version, err = a.upload(ctx, name, part, condition)
	default:
		u := &blockUpload{azure: a, name: name, nonce: nonce(), condition: condition}
		if info, err = u.run(ctx, part, r); err != nil {
			u.discard(ctx)
		}
	}
	return info, err
}

func checksumOf(data []byte) blob.TransferValidationType {
	sum := md5.Sum(data)
	return blob.TransferValidationTypeMD5(sum[:])
}

// upload writes an object in one request. A condition also fails when a response was lost and the
// request repeated, so the object's metadata decides who wrote it.
func (a *azure) upload(ctx context.Context, name string, data []byte, condition *blob.AccessConditions) (Version, error) {
	own := nonce()
	out, err := a.blob(name).Upload(ctx, streaming.NopCloser(bytes.NewReader(data)), &blockblob.UploadOptions{
		Metadata: map[string]*string{metaWriter: &own}, TransactionalValidation: checksumOf(data), AccessConditions: condition,
	})
	if err == nil {
		return versionOfTag(out.ETag), nil
	}
	if err = a.classify(err); !errors.Is(err, errCondition) {
		return "", err
	}
	info, writer, statErr := a.stat(ctx, name)
	switch {
	case writer == own:
		return info.Version, nil
	case statErr != nil && !errors.Is(statErr, ErrNotFound):
		return "", statErr // the write may have succeeded
	}
	return "", err
}

func (a *azure) Create(ctx context.Context, name string, data []byte) (Version, error) {
	v, err := a.write(ctx, name, data, ifAbsent())
	if err != nil {
		return "", fmt.Errorf("create object %s: %w", name, changed(err, ErrExists))
	}
	return v, nil
}

func (a *azure) Replace(ctx context.Context, name string, data []byte, v Version) (Version, error) {
	after, err := a.write(ctx, name, data, ifMatch(v))
	if err != nil {
		return "", fmt.Errorf("replace object %s: %w", name, changed(err, ErrChanged))
	}
	return after, nil
}

func (a *azure) write(ctx context.Context, name string, data []byte, condition *blob.AccessConditions) (Version, error) {
	if err := errors.Join(checkName(name), checkSmall(name, data)); err != nil {
		return "", err
	}
	return a.upload(ctx, name, data, condition)
}

func (a *azure) Delete(ctx context.Context, name string) error { return a.delete(ctx, name, nil) }

func (a *azure) Remove(ctx context.Context, name string, v Version) error {
	err := a.delete(ctx, name, ifMatch(v))
	if errors.Is(err, errCondition) {
		// The condition also fails for an object that is gone, as after a lost response.
		if _, statErr := a.Stat(ctx, name); errors.Is(statErr, ErrNotFound) {
			return nil
		} else if statErr != nil {
			return fmt.Errorf("remove object %s: %w", name, statErr)
		}
	}
	return changed(err, ErrChanged)
}

func (a *azure) delete(ctx context.Context, name string, condition *blob.AccessConditions) error {
	if err := checkName(name); err != nil {
		return err
	}
	_, err := a.blob(name).Delete(ctx, &blob.DeleteOptions{AccessConditions: condition})
	if err = a.classify(err); err != nil && !errors.Is(err, ErrNotFound) {
		return fmt.Errorf("delete object %s: %w", name, markUndeletable(ctx, a, name, err))
	}
	return nil
}

// blockUpload is an object that is sent in blocks. All writers of a name share its uncommitted
// blocks, so the IDs begin with a nonce. The first commit drops the blocks of the other writers.
type blockUpload struct {
	*azure
	name, nonce string
	ids         []string
	condition   *blob.AccessConditions
}

// run begins with a full buffer.
func (u *blockUpload) run(ctx context.Context, buffer []byte, r io.Reader) (Info, error) {
	info := Info{Name: u.name}
	for n := len(buffer); n > 0; {
		err := u.stage(ctx, buffer[:n])
		if err != nil {
			return Info{}, err
		}
		info.Size += int64(n)
		if n, _, err = fill(r, buffer); err != nil {
			return Info{}, err
		}
	}
	out, err := u.blob(u.name).CommitBlockList(ctx, u.ids, &blockblob.CommitBlockListOptions{
		Metadata: map[string]*string{metaWriter: &u.nonce}, AccessConditions: u.condition,
	})
	if err == nil {
		info.Version = versionOfTag(out.ETag)
		return info, nil
	}
	if stored, writer, statErr := u.stat(ctx, u.name); statErr == nil && writer == u.nonce {
		return stored, nil // only the response was lost
	}
	return Info{}, fmt.Errorf("complete the upload: %w", u.classify(err))
}

func (u *blockUpload) stage(ctx context.Context, block []byte) error {
	if len(u.ids) == maxParts {
		return fmt.Errorf("the object exceeds the limit of %d bytes", int64(partSize)*maxParts)
	}
	// Azure requires IDs of equal length.
	id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s%05d", u.nonce, len(u.ids)))
	u.ids = append(u.ids, id)
	_, err := u.blob(u.name).StageBlock(ctx, id, streaming.NopCloser(bytes.NewReader(block)), &blockblob.StageBlockOptions{TransactionalValidation: checksumOf(block)})
	if err != nil {
		return fmt.Errorf("send block %d: %w", len(u.ids), u.classify(err))
	}
	return nil
}

// discard frees the blocks of a failed upload, also when the caller has given up. Azure can only delete
// a whole name, so the blocks stay if the name has an object or another writer's blocks. That and
// any error are harmless: nobody sees the blocks, and Azure deletes them after a week.
func (u *blockUpload) discard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	list, err := u.blob(u.name).GetBlockList(ctx, blockblob.BlockListTypeUncommitted, nil)
	if err != nil || slices.ContainsFunc(list.UncommittedBlocks, func(b *blockblob.Block) bool { return !slices.Contains(u.ids, ptr.Deref(b.Name, "")) }) {
		return
	}
	if _, _, err := u.stat(ctx, u.name); errors.Is(err, ErrNotFound) {
		// No object is this old, so the condition protects one that was written meanwhile.
		before := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
		_ = u.delete(ctx, u.name, &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfUnmodifiedSince: &before}})
	}
}
