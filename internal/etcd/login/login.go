// Package login authenticates gRPC connections to etcd, by default as the user root.
//
// The members of an Etcd with spec.etcd.auth verify tokens with a key that Quorate has created, so Quorate
// signs its own tokens. A login with the password would need a quorum, would cost etcd a bcrypt hash for
// each connection, and would fail while the password is being changed. The password is only for members
// that do not have the key: those of a migration's source, and those that have not restarted yet.
package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/golang-jwt/jwt/v5"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/base/plaintext"
)

// User is the name of etcd's administrator, and of its role.
const User = "root"

// The names of the credentials' files in a pod. TokenKeyFile is also the key in its Secret.
const (
	PasswordFile = "password"
	TokenKeyFile = "token-key"
)

// tokenLifetime is that of Quorate's own tokens. It has to cover the difference between the clocks of two nodes.
const tokenLifetime = 10 * time.Minute

// DefaultClientLifetime is that of the tokens that etcd issues. It is long because etcd checks each new
// watch with the token that its stream began with, and never extends a JWT (etcd issue 12385).
const DefaultClientLifetime = 30 * 24 * time.Hour

// NoPasswordHash is a password hash, in the base64 of etcd's requests, that no password matches. Unlike a
// user that was created without a password, a user with this hash can be given a password later.
const NoPasswordHash = "Kg=="

// RolePrefix begins the names of the roles that mark Quorate's users. See Role.
const RolePrefix = "quorate:"

// Role returns the only role of a user from spec.etcd.auth.users. It is created before the user and deleted
// after it, so a user is Quorate's exactly if this role exists.
func Role(login, user string) string { return RolePrefix + strings.ToLower(login) + ":" + user }

// UserOf returns the user that a Role belongs to, or "" for any other role.
func UserOf(role string) string {
	for _, login := range []string{"certificate", "password"} {
		if user, found := strings.CutPrefix(role, Role(login, "")); found && user != User {
			return user
		}
	}
	return ""
}

// ListUsers joins the names of users for an event. Anybody may have chosen them, so they are quoted and cut.
func ListUsers(users []string) string {
	const most = 10
	var names []string
	for _, user := range users[:min(len(users), most)] {
		names = append(names, fmt.Sprintf("%.40q", user))
	}
	if len(users) > most {
		names = append(names, fmt.Sprintf("and %d more", len(users)-most))
	}
	return strings.Join(names, ", ")
}

// TokenOption returns the value of etcd's option auth-token for a key in this directory.
func TokenOption(dir string, lifetime time.Duration) string {
	return fmt.Sprintf("jwt,sign-method=HS256,priv-key=%s/%s,ttl=%s", dir, TokenKeyFile, lifetime)
}

// CheckPassword rejects a password that etcd cannot store, or that clients would read in different ways.
func CheckPassword(password string) error {
	switch {
	case password == "":
		return errors.New("it is missing or empty")
	case strings.ContainsAny(password, "\r\n"):
		return errors.New("it contains a line break; use --from-literal or printf instead of echo")
	case !plaintext.IsPlain(password) || !utf8.ValidString(password):
		return errors.New("it is not plain UTF-8 text, or begins with a byte order mark")
	case len(password) > 72:
		return errors.New("it is longer than 72 bytes, which is the limit of etcd's password hash")
	}
	return nil
}

// IsDenied reports whether etcd has rejected the caller's identity.
func IsDenied(err error) bool {
	return isAny(err, rpctypes.ErrUserEmpty, rpctypes.ErrPermissionDenied, rpctypes.ErrInvalidAuthToken, rpctypes.ErrAuthFailed, rpctypes.ErrUserNotFound)
}

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(rpctypes.Error(err), target) {
			return true
		}
	}
	return false
}

// Credentials are those of root. Either field may be empty.
type Credentials struct {
	Password string
	TokenKey []byte

	// user and lastToken are set by ForUser.
	user      string
	lastToken *atomic.Pointer[string]
}

// ForUser returns credentials for a cluster that Quorate does not run. Its connections share a token, which spares etcd a bcrypt hash for each.
func ForUser(user, password string) *Credentials {
	return &Credentials{Password: password, user: user, lastToken: &atomic.Pointer[string]{}}
}

// oneMember keeps a connection at one member, because another one may not accept its token.
const oneMember = `{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}`

// DialOptions returns the options for one connection. Nil Credentials give none. etcd ignores the
// tokens while its authentication is disabled.
func (c *Credentials) DialOptions() []grpc.DialOption {
	if c == nil {
		return nil
	}
	s := &session{Credentials: *c, revision: 1}
	if c.lastToken != nil {
		s.issued = c.lastToken.Load()
	}
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(s.call), grpc.WithChainStreamInterceptor(s.stream),
		grpc.WithDisableServiceConfig(), grpc.WithDefaultServiceConfig(oneMember),
	}
}

type session struct {
	Credentials

	mutex sync.Mutex
	// revision is that of etcd's users and roles. Only requests for keys need the current one.
	revision uint64
	// issued is the result of a login, which takes the place of signed tokens. It is empty after a failed one.
	issued *string
}

func (s *session) withToken(ctx context.Context) context.Context {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	var token string
	if s.issued != nil {
		token = *s.issued
	} else if len(s.TokenKey) > 0 {
		claims := jwt.MapClaims{"username": User, "revision": s.revision, "exp": time.Now().Add(tokenLifetime).Unix()}
		token, _ = jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(s.TokenKey) // Any key works with HMAC.
	}
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// stream uses the token that the connection's earlier calls have settled on.
func (s *session) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	// In etcd 3.5, the status call before a snapshot may not have checked the token.
	if s.user != "" && method == etcdserverpb.Maintenance_Snapshot_FullMethodName {
		_ = s.logIn(ctx, cc) // Authentication may be disabled, or a client certificate may be enough.
	}
	return open(s.withToken(ctx), desc, cc, method, opts...)
}

// call repeats a request once with a better token. etcd has not applied a request whose token it rejects.
func (s *session) call(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == etcdserverpb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, request, reply, cc, opts...)
	}
	err := invoke(s.withToken(ctx), method, request, reply, cc, opts...)
	if err != nil && s.lastToken != nil && !errors.Is(ctx.Err(), context.Canceled) && status.Code(err) != codes.Unavailable {
		s.lastToken.Store(nil) // A restored etcd waits for the Raft index in an old token instead of rejecting it.
	}
	// Without a token, etcd takes the name in a client certificate for the user.
	mayBeOtherUser := s.user != "" && IsDenied(err)
	if !mayBeOtherUser && !isAny(err, rpctypes.ErrAuthOldRevision, rpctypes.ErrInvalidAuthToken, rpctypes.ErrUserEmpty) {
		return err
	}
	s.mutex.Lock()
	signed := s.issued == nil && s.user == ""
	s.mutex.Unlock()
	var failed error
	if signed && isAny(err, rpctypes.ErrAuthOldRevision) {
		failed = s.readRevision(ctx, cc)
	} else {
		failed = s.logIn(ctx, cc)
	}
	// After a failed login, a client certificate may still be enough.
	if err = invoke(s.withToken(ctx), method, request, reply, cc, opts...); failed != nil && IsDenied(err) {
		return failed
	}
	return err
}

func (s *session) readRevision(ctx context.Context, cc *grpc.ClientConn) error {
	response, err := etcdserverpb.NewAuthClient(cc).AuthStatus(ctx, &etcdserverpb.AuthStatusRequest{})
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.revision = max(s.revision, response.GetAuthRevision())
	return err
}

func (s *session) logIn(ctx context.Context, cc *grpc.ClientConn) error {
	response, err := etcdserverpb.NewAuthClient(cc).Authenticate(ctx, &etcdserverpb.AuthenticateRequest{Name: cmp.Or(s.user, User), Password: s.Password})
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.issued = new(response.GetToken())
	if err == nil && s.lastToken != nil {
		s.lastToken.Store(s.issued)
	}
	return err
}
