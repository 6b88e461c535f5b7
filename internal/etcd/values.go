package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Limits of a response with values, in bytes and in keys.
const (
	// maxValuesResponse has room for one value of the largest max-request-bytes that an Etcd may have.
	maxValuesResponse = 16 << 20
	usualPage         = 1 << 20
	firstPageKeys     = 8
	maxPageKeys       = 500
)

// ErrRequestTooLarge means that a transaction exceeds etcd's max-request-bytes or max-txn-ops.
var ErrRequestTooLarge = errors.New("the request exceeds etcd's limits")

var errLongPage = errors.New("etcd sent more keys than were requested")

// PrefixRange returns the first key that can have a prefix, and the end of its range. Both are one zero byte for all keys.
func PrefixRange(prefix string) (from, end []byte) {
	return []byte(cmp.Or(prefix, "\x00")), []byte(clientv3.GetPrefixRangeEnd(prefix))
}

// Page is the beginning of a range of keys.
type Page struct {
	Items []*mvccpb.KeyValue
	// Next is the key at which the next page begins, or nil after the last page.
	Next []byte
	// Revision is the cluster's revision at the time of the read.
	Revision int64
}

// Pager reads keys with their values. etcd limits a response only by its number of keys, so a Pager
// derives that number from the size of the previous page.
type Pager struct {
	Client *Client
	limit  int64
}

// Page reads the first keys of a range at a revision, which is the latest one if it is 0. Errors of etcd are those of rpctypes.
func (p *Pager) Page(ctx context.Context, from, end []byte, revision int64) (Page, error) {
	request := &etcdserverpb.RangeRequest{Key: from, RangeEnd: end, Revision: revision, Limit: cmp.Or(p.limit, firstPageKeys)}
	message, err := p.Client.rawRange(ctx, request)
	if isOversized(err) && request.Limit > 1 {
		request.Limit = 1
		message, err = p.Client.rawRange(ctx, request)
	}
	if err != nil {
		return Page{}, fmt.Errorf("read keys: %w", p.Client.explain(err))
	}
	page, header, more := Page{}, &etcdserverpb.ResponseHeader{}, false
	err = eachField(message, func(number protowire.Number, value uint64, content []byte) error {
		switch number { // The numbers are those of RangeResponse.
		case 1:
			return proto.Unmarshal(content, header)
		case 2:
			if int64(len(page.Items)) == request.Limit {
				return errLongPage
			}
			page.Items = append(page.Items, &mvccpb.KeyValue{})
			return proto.Unmarshal(content, page.Items[len(page.Items)-1])
		case 3:
			more = value != 0
		}
		return nil
	})
	if err := cmp.Or(err, p.Client.checkCluster(header)); err != nil {
		return Page{}, fmt.Errorf("read keys: %w", err)
	}
	if count := int64(len(page.Items)); count > 0 {
		p.limit = max(1, min(count*usualPage/int64(len(message)), 4*request.Limit, maxPageKeys))
		if more {
			page.Next = append([]byte(string(page.Items[count-1].Key)), 0)
		}
	}
	page.Revision = header.Revision
	return page, nil
}

func (c *Client) rawRange(ctx context.Context, request *etcdserverpb.RangeRequest) (message []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	err = c.etcd.ActiveConnection().Invoke(ctx, etcdserverpb.KV_Range_FullMethodName, request, &message,
		waiting, grpc.MaxCallRecvMsgSize(maxValuesResponse), grpc.ForceCodecV2(rawCodec{encoding.GetCodecV2(grpcproto.Name)}))
	return message, err
}

// isOversized reports whether gRPC has rejected a message for its size. etcd uses the same code for a full database.
func isOversized(err error) bool {
	_, ofEtcd := errors.AsType[rpctypes.EtcdError](rpctypes.Error(err))
	return !ofEtcd && status.Code(err) == codes.ResourceExhausted
}

func (c *Client) checkCluster(header *etcdserverpb.ResponseHeader) error {
	if want, got := c.options.ClusterID, header.GetClusterId(); want != 0 && want != got {
		return fmt.Errorf("%w: ID %x, expected %x", ErrOtherCluster, got, want)
	}
	return nil
}

// PutUnchanged writes all keys with their values and leases, or none. It writes them only if each still has the
// given ModRevision, which is 0 for a missing key, and if their leases exist. After an error other than
// ErrRequestTooLarge, the keys may have been written.
func (c *Client) PutUnchanged(ctx context.Context, keys []*mvccpb.KeyValue) (written bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	request := &etcdserverpb.TxnRequest{}
	for _, kv := range keys {
		request.Compare = append(request.Compare, &etcdserverpb.Compare{
			Key: kv.Key, Target: etcdserverpb.Compare_MOD, Result: etcdserverpb.Compare_EQUAL, TargetUnion: &etcdserverpb.Compare_ModRevision{ModRevision: kv.ModRevision},
		})
		request.Success = append(request.Success, &etcdserverpb.RequestOp{
			Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: &etcdserverpb.PutRequest{Key: kv.Key, Value: kv.Value, Lease: kv.Lease}},
		})
	}
	response, err := etcdserverpb.NewKVClient(c.etcd.ActiveConnection()).Txn(ctx, request)
	switch cause := rpctypes.Error(err); {
	case errors.Is(cause, rpctypes.ErrLeaseNotFound):
		return false, nil
	case errors.Is(cause, rpctypes.ErrRequestTooLarge), errors.Is(cause, rpctypes.ErrTooManyOps), isOversized(err):
		return false, ErrRequestTooLarge
	case err != nil:
		return false, fmt.Errorf("write keys: %w", c.reached(err))
	}
	return response.Succeeded, c.checkCluster(response.Header)
}
