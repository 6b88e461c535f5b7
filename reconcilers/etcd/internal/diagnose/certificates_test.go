package diagnose

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	etcdtransport "go.etcd.io/etcd/client/pkg/v3/transport"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	peerHost    = "main-0.main-peer.plant.svc"
	peerAddress = "127.99.0.9"
)

// Which certificates etcd takes from a peer is held to etcd's own listener, which asks a
// DNS that has for the peer's address what Kubernetes has.
func TestAcceptsPeerAsEtcdDoes(t *testing.T) {
	before := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go answerNames(there)
		return here, nil
	}}
	t.Cleanup(func() { net.DefaultResolver = before })
	for _, c := range []struct {
		names []string
		ips   []net.IP
		want  bool
	}{
		{[]string{"*.main-peer.plant.svc"}, nil, false},
		{[]string{"*.main-peer.plant.svc", "localhost"}, []net.IP{net.IPv4(127, 0, 0, 1)}, false},
		{[]string{"*.main-peer.plant.svc", "*.main-peer.plant.svc.cluster.local"}, nil, true},
		{[]string{"*.svc.cluster.local"}, nil, true},
		{[]string{"*.other-peer.plant.svc.cluster.local"}, nil, false},
		{[]string{peerHost + ".cluster.local"}, nil, true},
		{[]string{peerHost}, nil, true},
		{[]string{"main-1.main-peer.plant.svc"}, nil, false},
		{[]string{"main-peer.plant.svc"}, nil, true},
		{[]string{"main.plant.svc"}, nil, false},
		{nil, nil, true},
	} {
		cert := &x509.Certificate{DNSNames: c.names, IPAddresses: c.ips}
		if got := acceptsPeer(cert, peerHost, "cluster.local"); got != c.want {
			t.Errorf("%v %v: acceptsPeer says %t, want %t", c.names, c.ips, got, c.want)
		}
		if got := etcdTakes(t, cert); got != c.want {
			t.Errorf("%v %v: etcd takes it: %t, want %t", c.names, c.ips, got, c.want)
		}
	}
}

func TestMissingServerNames(t *testing.T) {
	hosts := []string{peerHost, "main-1.main-peer.plant.svc", "main.plant.svc"}
	for _, c := range []struct{ names, want []string }{
		{[]string{"*.main-peer.plant.svc", "main.plant.svc"}, nil},
		{[]string{peerHost, "main.plant.svc"}, []string{"*.main-peer.plant.svc"}},
		{[]string{"main.example.com"}, []string{"*.main-peer.plant.svc", "main.plant.svc"}},
	} {
		if got := missingServerNames(&x509.Certificate{DNSNames: c.names}, hosts); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.names, got, c.want)
		}
	}
}

// etcdTakes connects to a listener of etcd from the peer's address.
func etcdTakes(t *testing.T, cert *x509.Certificate) bool {
	t.Helper()
	dir := t.TempDir()
	pair := selfSigned(t, cert, dir)
	rejected := make(chan error, 1)
	listener, err := etcdtransport.NewListenerWithOpts("127.0.0.1:0", "https", etcdtransport.WithTLSInfo(&etcdtransport.TLSInfo{
		CertFile: filepath.Join(dir, "crt"), KeyFile: filepath.Join(dir, "key"), TrustedCAFile: filepath.Join(dir, "crt"), ClientCertAuth: true,
		HandshakeFailure: func(_ *tls.Conn, err error) { rejected <- err },
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	accepted := make(chan error, 1)
	go func() {
		connection, err := listener.Accept()
		if err == nil {
			err = connection.Close()
		}
		accepted <- err
	}()
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(peerAddress)}},
		Config:    &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}, // the other way is tested here
	}
	connection, err := dialer.DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = connection.Close() }()
	select {
	case err := <-accepted:
		return err == nil
	case err := <-rejected:
		if !strings.Contains(err.Error(), "does not match any of DNSNames") {
			t.Errorf("rejected for another reason: %v", err)
		}
		return false
	}
}

// selfSigned makes a certificate of the template, and writes it and its key.
func selfSigned(t *testing.T, template *x509.Certificate, dir string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	made := *template
	made.SerialNumber, made.NotBefore, made.NotAfter = big.NewInt(1), time.Now().Add(-time.Minute), time.Now().Add(time.Hour)
	made.IsCA, made.BasicConstraintsValid, made.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, &made, &made, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string]*pem.Block{"crt": {Type: "CERTIFICATE", Bytes: der}, "key": {Type: "PRIVATE KEY", Bytes: private}} {
		if err := os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

const (
	typeA   = 1
	typePTR = 12
)

// answerNames is DNS over one stream: the peer's address has the name of its pod, and that
// and the headless Service lead to the address.
func answerNames(connection net.Conn) {
	defer func() { _ = connection.Close() }()
	var size [2]byte
	for {
		if _, err := io.ReadFull(connection, size[:]); err != nil {
			return
		}
		query := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(connection, query); err != nil {
			return
		}
		reply := answerTo(query)
		if _, err := connection.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...)); err != nil { //nolint:gosec // some hundred bytes
			return
		}
	}
}

func answerTo(query []byte) []byte {
	const header = 12
	end, labels := header, []string(nil)
	for ; query[end] != 0; end += int(query[end]) + 1 {
		labels = append(labels, string(query[end+1:end+1+int(query[end])]))
	}
	name, kind := strings.Join(labels, "."), binary.BigEndian.Uint16(query[end+1:])
	var data []byte
	switch cluster := strings.TrimSuffix(name, ".cluster.local"); {
	case kind == typePTR && name == "9.0.99.127.in-addr.arpa":
		for label := range strings.SplitSeq(peerHost+".cluster.local", ".") {
			data = append(append(data, byte(len(label))), label...)
		}
		data = append(data, 0)
	case kind == typeA && (cluster == peerHost || cluster == "main-peer.plant.svc"):
		data = net.ParseIP(peerAddress).To4()
	}
	reply := append([]byte{query[0], query[1], 0x84, 0, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:end+5]...)
	if data == nil {
		if kind == typeA || kind == typePTR {
			reply[3] = 3 // there is no such name
		}
		return reply
	}
	reply[7] = 1
	reply = append(reply, 0xc0, header, 0, byte(kind), 0, 1, 0, 0, 0, 0)
	return append(binary.BigEndian.AppendUint16(reply, uint16(len(data))), data...) //nolint:gosec // a name
}

func TestVerifyUsesIntermediateCAs(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	var chain []*x509.Certificate
	var issuerKey *ecdsa.PrivateKey
	for i, name := range []string{"root", "intermediate", "leaf"} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now, NotAfter: now.Add(time.Hour), IsCA: name != "leaf", BasicConstraintsValid: true}
		issuer := cert
		if i > 0 {
			issuer = chain[i-1]
		}
		der, err := x509.CreateCertificate(rand.Reader, cert, issuer, key.Public(), cmp.Or(issuerKey, key))
		if err == nil {
			cert, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
		chain, issuerKey = append(chain, cert), key
	}
	root, intermediate, leaf := chain[0], chain[1], chain[2]
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{{Leaf: leaf, Certificate: [][]byte{leaf.Raw, intermediate.Raw}}}}
	config.RootCAs.AddCert(root)
	if _, err := Verify(&state.Observed{Clock: clocktesting.NewFakePassiveClock(now)}, config, x509.ExtKeyUsageServerAuth); err != nil {
		t.Error(err)
	}
}
