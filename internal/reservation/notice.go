package reservation

import (
	"context"
	"encoding/json"
	"errors"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// noticeAnnotation carries a notice from the webhook, which cannot write a status, to the manager.
const noticeAnnotation = "quorate.dev/notice"

// PostNotice leaves a notice in an ExternalEtcd's Lease, in place of the previous one.
func (b *Book) PostNotice(ctx context.Context, e *v1alpha1.ExternalEtcd, notice v1alpha1.ExternalEtcdNotice) error {
	text, err := json.Marshal(notice)
	if err != nil {
		return err
	}
	for err = ErrConflict; errors.Is(err, ErrConflict) && ctx.Err() == nil; {
		err = b.writeNotice(ctx, e, string(text))
	}
	return err
}

func (b *Book) writeNotice(ctx context.Context, e *v1alpha1.ExternalEtcd, text string) error {
	r, err := b.Read(ctx, KeyOf(e))
	if err != nil {
		return err
	}
	if r.lease == nil {
		r.lease = newLease(e)
		r.lease.Annotations = map[string]string{noticeAnnotation: text}
		return failure("create Lease "+r.lease.Name, b.Writer.Create(ctx, r.lease))
	}
	metav1.SetMetaDataAnnotation(&r.lease.ObjectMeta, noticeAnnotation, text)
	return failure("update Lease "+r.lease.Name, b.Writer.Update(ctx, r.lease))
}

// NoticeIn returns the last notice in a Lease, or nil.
func NoticeIn(lease *coordinationv1.Lease) *v1alpha1.ExternalEtcdNotice {
	var notice *v1alpha1.ExternalEtcdNotice
	if json.Unmarshal([]byte(lease.Annotations[noticeAnnotation]), &notice) != nil {
		return nil
	}
	return notice
}
