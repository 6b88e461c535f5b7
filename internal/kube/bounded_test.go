package kube

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/base/dial"
)

func TestReadsInANamespaceAreBounded(t *testing.T) {
	for _, c := range []struct {
		namespace, selector string
		size                int
		want                error
	}{
		{"shop", "a=b", maxSelected / 2, nil},
		{"shop", "a=b", maxSelected, dial.ErrTooLong},
		{"shop", "", maxSelected, nil},
		{"shop", "", maxListed, dial.ErrTooLong},
		{metav1.NamespaceAll, "", maxListed, nil},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"kind":"PodList","apiVersion":"v1"}`, strings.Repeat(" ", c.size))
		}))
		config := &rest.Config{Host: server.URL}
		BoundNamespaceReads(config)
		_, err := kubernetes.NewForConfigOrDie(config).CoreV1().Pods(c.namespace).List(t.Context(), metav1.ListOptions{LabelSelector: c.selector})
		if server.Close(); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
