package hostile

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// server counts how often it was asked for what it misbehaves at.
type server struct {
	what, url string
	asked     atomic.Int32
}

// serve answers at a port of loopback; with TLS if there is an authority.
func serve(t *testing.T, what string, authority *tls.Certificate, answer func(http.ResponseWriter, *http.Request) (misbehaved bool)) *server {
	t.Helper()
	s := &server{what: what}
	web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer(w, r) {
			s.asked.Add(1)
		}
	}))
	web.Config.ErrorLog = log.New(io.Discard, "", 0)
	if authority == nil {
		web.Config.Protocols = new(http.Protocols)
		web.Config.Protocols.SetHTTP1(true)
		web.Config.Protocols.SetUnencryptedHTTP2(true)
		web.Start()
	} else {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		must(t, err)
		template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
		der, err := x509.CreateCertificate(rand.Reader, template, authority.Leaf, key.Public(), authority.PrivateKey)
		must(t, err)
		web.EnableHTTP2, web.TLS = true, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
		web.StartTLS()
	}
	t.Cleanup(func() { _ = web.Config.Close() }) // httptest's own Close would wait for the answers
	s.url = web.URL
	return s
}

// endless writes a beginning, and then one part again and again until nobody listens. It gives
// up at twice the manager's memory, which is enough to fail the test.
func endless(w io.Writer, head, part string) bool {
	parts := bytes.Repeat([]byte(part), 1+(64<<10)/len(part))
	_, err := io.WriteString(w, head)
	for sent := 0; err == nil && sent < 2*limit; sent += len(parts) {
		_, err = w.Write(parts)
	}
	return true
}

// hollow is a list of so many bytes whose elements are empty: each becomes a whole struct.
func hollow(size int) string { return "[" + strings.Repeat("{},", size/3) + "{}]" }

// frame begins a message of gRPC.
func frame(size uint32) string { return string(binary.BigEndian.AppendUint32([]byte{0}, size)) }

// rpcServers stand for etcd or for Talos' machine API.
func rpcServers(t *testing.T, kind string, authority *tls.Certificate) (all []*server) {
	t.Helper()
	empties := strings.Repeat("\x12\x00", 30_000)
	for what, text := range map[string][2]string{
		"a message without an end":  {frame(1 << 30), "x"},
		"one message after another": {"", frame(uint32(len(empties))) + empties},
	} {
		all = append(all, serve(t, kind+": "+what, authority, func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Type", "application/grpc")
			return endless(w, text[0], text[1])
		}))
	}
	return all
}

// apiServers stand for the Kubernetes API of another cluster.
func apiServers(t *testing.T, authority *tls.Certificate) (all []*server) {
	t.Helper()
	const head = `{"kind":"NodeList","apiVersion":"v1","metadata":{"continue":"more"},"items":`
	for what, answer := range map[string]func(io.Writer){
		"a list without an end":  func(w io.Writer) { endless(w, head+"[", `{"metadata":{"name":"n"}},`) },
		"a list of empty Nodes":  func(w io.Writer) { fmt.Fprint(w, head, hollow(1<<20), "}") },
		"one page after another": func(w io.Writer) { fmt.Fprint(w, head, hollow(30_000), "}") },
	} {
		all = append(all, serve(t, "Kubernetes: "+what, authority, func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Type", "application/json")
			answer(w)
			return true
		}))
	}
	return all
}

// page lists the descriptions of so many snapshots.
func page(w io.Writer, objects int, version string, more bool) {
	fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", more, rand.Text())
	for n := range objects {
		fmt.Fprintf(w, "<Contents><Key>etcd-%s.snapshot.json</Key><ETag>%s</ETag></Contents>", time.Unix(int64(n), 0).UTC().Format("20060102T150405Z"), version)
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// stores stand for object stores. Each has no object but those that it misbehaves with.
func stores(t *testing.T) (all []*server) {
	t.Helper()
	object := func(text string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", fmt.Sprint(len(text)))
			fmt.Fprint(w, text)
		}
	}
	for _, s := range []struct {
		what, at string
		listed   int
		answer   func(http.ResponseWriter)
	}{
		{"an error without an end", "list-type", 0, func(w http.ResponseWriter) {
			w.WriteHeader(http.StatusBadRequest)
			endless(w, "<Error><Message>", "x")
		}},
		{"one page after another", "list-type", 0, func(w http.ResponseWriter) { page(w, 10_000, "1", true) }},
		{"long versions", "list-type", 0, func(w http.ResponseWriter) { page(w, 1, strings.Repeat("v", 1_000_000), true) }},
		{"a marker without an end", "marker.json", 0, func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", fmt.Sprint(int64(1)<<40))
			endless(w, `{"cluster":"`, "x")
		}},
		{"a marker of empty nodes", "marker.json", 0, object(`{"nodes":` + hollow(1_000_000) + "}")},
		{"long descriptions", "snapshot.json", 10_000, object(`{"schema":1,"name":"` + strings.Repeat("n", 60_000) + `"}`)},
	} {
		all = append(all, serve(t, "store: "+s.what, nil, func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case strings.Contains(r.RequestURI, s.at):
				s.answer(w)
				return true
			case r.URL.Query().Has("list-type"):
				page(w, s.listed, "1", false)
			default:
				http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
			}
			return false
		}))
	}
	return all
}
