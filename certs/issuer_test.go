package certs

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// issuing keeps only what the Secrets keep, so each pass is that of a new process.
type issuing struct {
	t        *testing.T
	ca       *corev1.Secret
	leaf     map[string][]byte
	loaded   []*x509.Certificate
	now      time.Time
	isShared bool
}

// pass lets time go by and returns the step that was due. The certificate must always be one that the servers accept.
func (s *issuing) pass(d time.Duration) Step {
	s.t.Helper()
	s.now = s.now.Add(d)
	i := Issuer{Name: "ca", Overlap: time.Hour, Now: s.now, IsLoaded: func(c *x509.Certificate) bool { return contains(s.loaded, c) }}
	i.IsShared = s.isShared
	a, step, err := i.Advance(AuthorityOf(s.ca, s.now), []map[string][]byte{s.leaf})
	if err == nil {
		s.ca = a.Write(s.ca)
		s.leaf, err = i.Renew(a, Subject{DNSNames: []string{"etcd.example.com"}}, s.leaf)
	}
	if err == nil && step != Begin {
		_, err = parseLeaf(s.leaf).Verify(x509.VerifyOptions{Roots: poolOf(s.loaded), CurrentTime: s.now, DNSName: "etcd.example.com"})
	}
	if err != nil {
		s.t.Fatalf("at step %s: %v", step, err)
	}
	return step
}

func (s *issuing) restartServers() { s.loaded = parseBundle(s.leaf[corev1.ServiceAccountRootCAKey]) }

func newIssuing(t *testing.T) *issuing {
	t.Helper()
	s := &issuing{t: t, ca: &corev1.Secret{}, now: time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)}
	s.pass(0)
	s.restartServers()
	return s
}

func TestIssuerRotatesOnlyAsFastAsServersAndClientsFollow(t *testing.T) {
	for name, start := range map[string]func(*issuing){
		"on request":          func(s *issuing) { s.ca.Annotations[AnnotationRotate] = "now" },
		"after losing the CA": func(s *issuing) { s.ca = &corev1.Secret{} },
		"at two thirds of its life": func(s *issuing) {
			s.now = s.now.Add(issuerCALifetime / 4 * 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newIssuing(t)
			old := s.loaded[0]
			start(s)
			steps := []Step{s.pass(0), s.pass(48 * time.Hour)}
			s.restartServers()
			steps = append(steps, s.pass(0), s.pass(59*time.Minute), s.pass(time.Minute), s.pass(59*time.Minute), s.pass(time.Minute), s.pass(time.Hour))
			if want := []Step{Stage, Rest, Confirm, Rest, Promote, Rest, Retire, Rest}; !slices.Equal(steps, want) {
				t.Errorf("the steps are %v, want %v", steps, want)
			}
			if s.restartServers(); len(s.loaded) != 1 || s.loaded[0].Equal(old) {
				t.Errorf("%d CAs are trusted, want only the new one", len(s.loaded))
			}
		})
	}
}

func TestIssuerRenewsCertificatesAtTwoThirds(t *testing.T) {
	s := newIssuing(t)
	first := parseLeaf(s.leaf)
	if s.pass(240 * 24 * time.Hour); !parseLeaf(s.leaf).Equal(first) {
		t.Error("the certificate was replaced early")
	}
	if s.pass(5 * 24 * time.Hour); parseLeaf(s.leaf).Equal(first) {
		t.Error("the certificate was not renewed")
	}
}

func TestSharedIssuerRenewsCertificatesButHoldsEveryStepOfARotation(t *testing.T) {
	s := newIssuing(t)
	s.ca.Annotations[AnnotationRotate] = "now"
	for _, next := range []Step{Stage, Confirm, Promote, Retire} {
		s.isShared = true
		if step := s.pass(issuerLeafLifetime + time.Hour); step != Rest {
			t.Fatalf("a shared issuer took the step %s", step)
		}
		s.isShared = false
		if step := s.pass(0); step != next {
			t.Fatalf("got the step %s, want %s", step, next)
		}
		s.restartServers()
	}
}
