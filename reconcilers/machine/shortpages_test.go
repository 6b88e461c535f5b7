package machine

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestPickCountsTheItemsOfShortPages(t *testing.T) {
	wanted := func(n *corev1.Node) bool { return n.Name == "2000" }
	if got, err := pick(t.Context(), paged{last: 2000}, &corev1.NodeList{}, wanted); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v; want the Node of the last page", got, err)
	}
}
