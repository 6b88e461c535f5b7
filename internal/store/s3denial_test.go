package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
)

// MinIO denies a write without reading its body, and closes the connection. A client that is still sending may only see the reset.
func TestDenialIsNotLostWhileTheBodyIsSent(t *testing.T) {
	for _, size := range []int{1 << 20, 9 << 20} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			received := make(chan int64, 16)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.Method {
				case http.MethodPost:
					fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
				case http.MethodPut:
					denyEarly(t, w, r, received)
				}
			}))
			defer server.Close()
			s, err := store.New(store.Options{
				Endpoint: server.URL, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key", Backoff: time.Millisecond,
			})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Put(t.Context(), "a", bytes.NewReader(make([]byte, size))); !errors.Is(err, store.ErrDenied) {
				t.Fatalf("got %v, want %v", err, store.ErrDenied)
			}
			if n := <-received; n > 0 {
				t.Errorf("the client sent %d bytes without waiting for the store's consent", n)
			}
		})
	}
}

// denyEarly loses its denial unless the client offers to wait. It then reports how much of the body the client sent anyway.
func denyEarly(t *testing.T, w http.ResponseWriter, r *http.Request, received chan<- int64) {
	t.Helper()
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	if r.Header.Get("Expect") != "100-continue" {
		return
	}
	const denial = "<Error><Code>AccessDenied</Code></Error>"
	fmt.Fprintf(conn, "HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(denial), denial)
	n, _ := io.Copy(io.Discard, buffered) // The count also holds after a reset.
	received <- n
}
