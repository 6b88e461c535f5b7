package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// MemberStatus asks the member at the one endpoint of o about itself, which takes no quorum.
func MemberStatus(ctx context.Context, o Options) (*etcdserverpb.StatusResponse, error) {
	c, err := New(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // nothing is written through it
	return c.memberStatus(ctx)
}

func (c *Client) memberStatus(ctx context.Context) (*etcdserverpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	status, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
	if err != nil {
		return nil, fmt.Errorf("read the member's status: %w", c.reached(err))
	}
	if id := status.GetHeader().GetClusterId(); c.options.ClusterID != 0 && id != c.options.ClusterID {
		return nil, fmt.Errorf("%w: %x", ErrOtherCluster, id)
	}
	return status, nil
}

// Snapshot streams the database of the member at the one endpoint of o. A read fails if the
// member sends nothing for o.CallTimeout.
func Snapshot(ctx context.Context, o Options) (io.ReadCloser, error) {
	c, err := New(ctx, o)
	if err != nil {
		return nil, err
	}
	r := &snapshotReader{client: c}
	ctx, r.cancel = context.WithCancel(ctx)
	if _, err = c.memberStatus(ctx); err == nil {
		r.stream, err = etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).Snapshot(ctx, &etcdserverpb.SnapshotRequest{},
			grpc.ForceCodecV2(&blobCodec{CodecV2: encoding.GetCodecV2(proto.Name)}))
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// blobCodec decodes only the blob of a SnapshotResponse, which is valid until the next one. etcd's messages are
// slightly larger than 32 KiB, so gRPC's own codec would clear a buffer of 1 MiB and allocate a blob for each.
type blobCodec struct {
	encoding.CodecV2
	buffer []byte
}

const blobField = 3

func (c *blobCodec) Unmarshal(data mem.BufferSlice, v any) error {
	response, ok := v.(*etcdserverpb.SnapshotResponse)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	c.buffer = slices.Grow(c.buffer[:0], data.Len())[:data.Len()]
	data.CopyTo(c.buffer)
	for rest := c.buffer; len(rest) > 0; {
		number, kind, length := protowire.ConsumeField(rest)
		if length < 0 {
			return protowire.ParseError(length)
		}
		if _, _, tag := protowire.ConsumeTag(rest); number == blobField && kind == protowire.BytesType {
			response.Blob, _ = protowire.ConsumeBytes(rest[tag:])
		}
		rest = rest[length:]
	}
	return nil
}

type snapshotReader struct {
	client *Client
	stream etcdserverpb.Maintenance_SnapshotClient
	cancel context.CancelFunc
	unread []byte
}

func (r *snapshotReader) Read(p []byte) (int, error) {
	silence := time.AfterFunc(r.client.options.CallTimeout, r.cancel)
	defer silence.Stop()
	for len(r.unread) == 0 {
		part, err := r.stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return 0, io.EOF
		case err != nil && !silence.Stop():
			return 0, fmt.Errorf("the member has sent nothing for %s", r.client.options.CallTimeout)
		case err != nil:
			return 0, r.client.reached(err)
		}
		r.unread = part.GetBlob()
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *snapshotReader) Close() error {
	r.cancel()
	return r.client.Close()
}
