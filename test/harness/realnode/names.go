//go:build linux

package realnode

import (
	"fmt"
	"net"

	"github.com/miekg/dns"
)

// Publish makes a name resolve to an IPv4 address at every site.
func (n *Network) Publish(name, address string) {
	n.names.Store(name+".", net.ParseIP(address))
}

func (n *Network) startDNS() error {
	socket, err := openOn(n.router, func() (net.PacketConn, error) { return net.ListenPacket("udp", routerAddress+":53") })
	if err != nil {
		return fmt.Errorf("serve DNS: %w", err)
	}
	n.doors = append(n.doors, socket)
	go func() { _ = dns.ActivateAndServe(nil, socket, dns.HandlerFunc(n.resolve)) }() // It fails when Stop closes the socket.
	return nil
}

func (n *Network) resolve(w dns.ResponseWriter, request *dns.Msg) {
	reply := new(dns.Msg).SetReply(request)
	reply.Authoritative = true
	for _, q := range request.Question {
		value, _ := n.names.Load(q.Name)
		if address, ok := value.(net.IP); !ok {
			reply.Rcode = dns.RcodeNameError
		} else if q.Qtype == dns.TypeA {
			reply.Answer = append(reply.Answer, &dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: address})
		}
	}
	_ = w.WriteMsg(reply) // A resolver asks again.
}
