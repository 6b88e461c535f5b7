package dial

import (
	"net"
	"testing"
)

func TestAliasIsTriedFirst(t *testing.T) {
	const host, alias = "127.0.0.1", "127.0.0.2"
	for name, c := range map[string]struct {
		listening []string
		want      string
	}{
		"both accept":            {[]string{host, alias}, alias},
		"only the alias accepts": {[]string{alias}, alias},
		"only the host accepts":  {[]string{host}, host},
	} {
		t.Run(name, func(t *testing.T) {
			port := "0"
			for _, address := range c.listening {
				listener, err := net.Listen("tcp", net.JoinHostPort(address, port))
				if err != nil {
					t.Skipf("this system cannot listen on %s: %v", address, err)
				}
				t.Cleanup(func() { _ = listener.Close() })
				_, port, _ = net.SplitHostPort(listener.Addr().String())
			}
			d := &Dialer{Aliases: map[string]string{host: alias}}
			connection, err := d.Dial(t.Context(), net.JoinHostPort(host, port))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = connection.Close() })
			if got := connection.RemoteAddr().String(); got != net.JoinHostPort(c.want, port) || d.Why() != nil {
				t.Errorf("connected to %s, with the failure %v; want %s", got, d.Why(), c.want)
			}
		})
	}
}
