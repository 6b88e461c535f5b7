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

	"github.com/quorate/quorate/api/v1alpha1"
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

// This store has MinIO's policy that requires the encryption headers on each part.
func TestOnlyRepeatedWritesWaitForConsent(t *testing.T) {
	received, accepted := make(chan int64, 16), make(chan string, 16)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost:
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case r.Method != http.MethodPut:
		case r.Header.Get("X-Amz-Server-Side-Encryption") == "":
			denyEarly(t, w, r, received)
		default:
			_, _ = io.Copy(io.Discard, r.Body)
			accepted <- r.Header.Get("Expect")
		}
	}))
	defer server.Close()
	s, err := store.New(store.Options{
		Endpoint: server.URL, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key", Backoff: time.Millisecond,
		ServerSideEncryption: v1alpha1.EncryptionAES256,
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Put(t.Context(), "a", bytes.NewReader(make([]byte, 12<<20))) // This fails at the end, because the server keeps no object.
	if len(accepted) != 2 {
		t.Fatalf("the store accepted %d parts, want 2: %v", len(accepted), err)
	}
	if expectations := <-accepted + <-accepted; expectations != "" {
		t.Errorf("a first attempt has the header Expect: %s", expectations)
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
	defer func() { _ = conn.Close() }()
	if r.Header.Get("Expect") != "100-continue" {
		return
	}
	const denial = "<Error><Code>AccessDenied</Code></Error>"
	fmt.Fprintf(conn, "HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(denial), denial)
	n, _ := io.Copy(io.Discard, buffered) // The count also holds after a reset.
	received <- n
}
