package machine

import (
	"context"
	"errors"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/dial"
)

// paged has one Node on each page, which bears the page's number.
type paged struct {
	client.Reader
	last int
}

func (p paged) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	n, _ := strconv.Atoi(new(client.ListOptions).ApplyOptions(options).Continue)
	list.(*corev1.NodeList).Items = []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: strconv.Itoa(n)}}}
	if n != p.last {
		list.SetContinue(strconv.Itoa(n + 1))
	}
	return nil
}

func TestPick(t *testing.T) {
	wanted := func(n *corev1.Node) bool { return n.Name == "0" || n.Name == "7" }
	if got, err := pick(t.Context(), paged{last: 7}, &corev1.NodeList{}, wanted); err != nil || len(got) != 2 || got[1].Name != "7" {
		t.Errorf("got %v, %v; want those of the first page and the last", got, err)
	}
	if _, err := pick(t.Context(), paged{last: -1}, &corev1.NodeList{}, wanted); !errors.Is(err, dial.ErrTooLong) {
		t.Errorf("a list without an end: got %v, want ErrTooLong", err)
	}
}
