package kube

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pagedNodes has five Nodes, and fails for the page that begins with brokenAt.
type pagedNodes struct {
	client.Reader
	brokenAt string
}

var errExpired = errors.New("the continue token has expired")

func (p pagedNodes) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	o := new(client.ListOptions).ApplyOptions(options)
	if o.Continue == p.brokenAt {
		return errExpired
	}
	from, _ := strconv.Atoi(o.Continue)
	to := min(from+int(o.Limit), 5)
	list.(*corev1.NodeList).Items = make([]corev1.Node, to-from)
	if to < 5 {
		list.SetContinue(strconv.Itoa(to))
	}
	return nil
}

func TestEachPage(t *testing.T) {
	for name, c := range map[string]struct {
		brokenAt string
		most     int
		want     []int
		err      error
	}{
		"all pages":         {"never", 9, []int{2, 2, 1}, nil},
		"the visitor stops": {"never", 2, []int{2, 2}, nil},
		"a page fails":      {"4", 9, []int{2, 2}, errExpired},
	} {
		var sizes []int
		err := EachPage(t.Context(), pagedNodes{brokenAt: c.brokenAt}, 2, func(page *corev1.NodeList) bool {
			sizes = append(sizes, len(page.Items))
			return len(sizes) < c.most
		})
		if !errors.Is(err, c.err) || !slices.Equal(sizes, c.want) {
			t.Errorf("%s: pages of %v and error %v, want %v and %v", name, sizes, err, c.want, c.err)
		}
	}
}
