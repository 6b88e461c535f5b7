package etcd

import (
	"context"
	"errors"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
)

const (
	shopUser   = `{"name":"shop","keys":[{"prefix":"/shop/","access":"ReadWrite"},{"prefix":"/shared/","access":"Read"}]}`
	reportUser = `{"name":"report","login":"Password","keys":[{"prefix":"/shop/","access":"Read"}]}`
	keptUser   = `{"name":"kept","login":"Password","keys":[{"prefix":"/kept/","access":"ReadWrite"}]}`
)

func (p *plant) setUsers(list string) {
	p.t.Helper()
	p.change(`{"etcd":{"auth":{"users":[` + list + `]}}}`)
	p.settled(int(*p.get().Spec.Replicas))
}

func (p *plant) user(name string) login { return loginOf(p.t, p.readSecret("main-quorate-user-"+name)) }

func TestUsers(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3.5.35", "3.6.16", version} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := newSecured(t, 1, "version: "+release+", tls: {}, auth: {users: ["+shopUser+","+reportUser+","+keptUser+"]}")
			shop, report, kept, nobody := p.user("shop"), p.user("report"), p.user("kept"), loginOf(t, p.readSecret("main-client-tls"))
			etcd := p.as(loginOf(t, p.readSecret("main-quorate-root")))
			_, added := etcd.UserAdd(t.Context(), "tenant", "x")
			_, role := etcd.RoleAdd(t.Context(), "tenant")
			must(t, errors.Join(added, role))
			readShop := clientv3.OpGet("/shop/", clientv3.WithPrefix())

			p.allows(shop, clientv3.OpPut("/shop/cart", ""))
			p.allows(shop, clientv3.OpGet("/shared/x"))
			p.denies(shop, clientv3.OpPut("/shared/x", ""))
			p.denies(shop, clientv3.OpGet("/shop0"))
			p.allows(report, readShop)
			p.denies(report, clientv3.OpPut("/shop/cart", ""))
			p.denies(nobody, readShop)
			p.denies(login{nobody.tls, "root", "*"}, readShop)

			// A reconcile that compares everything changes nothing, so no token goes stale.
			before, err := etcd.AuthStatus(t.Context())
			must(t, err)
			p.setUsers(keptUser + "," + reportUser + "," + shopUser)
			if after, err := etcd.AuthStatus(t.Context()); err != nil || after.AuthRevision != before.AuthRevision {
				t.Errorf("the revision of the users went from %d to %v (%v)", before.AuthRevision, after, err)
			}

			snapshot := p.backUp().take()
			p.setUsers(keptUser)
			p.denies(shop, readShop)
			p.denies(report, readShop)
			if data := p.readSecret("main-quorate-user-shop").Data; len(data) > 0 {
				t.Errorf("the Secret of a removed user has %d keys", len(data))
			}
			p.deleteSecret("main-quorate-user-kept")
			p.passes(1)
			p.denies(kept, clientv3.OpGet("/kept/x"))

			// The old credentials are tried all through the restore.
			ctx, cancel := context.WithCancel(t.Context())
			served := make(chan bool)
			go func() {
				was := false
				for ctx.Err() == nil {
					was = was || p.try(shop, readShop) == nil || p.try(report, readShop) == nil || p.try(kept, clientv3.OpGet("/kept/x")) == nil
					if was {
						break
					}
				}
				served <- was
			}()
			p.quorate(restoreLine+" --without-undo --snapshot "+snapshot, 0)
			if err := p.try(p.user("kept"), clientv3.OpGet("/kept/x")); isDenial(err) {
				t.Errorf("the restore has completed before its users exist: %v", err)
			}
			p.settled(1)
			if cancel(); <-served {
				t.Error("revoked credentials worked during the restore")
			}
			p.denies(shop, readShop)
			p.denies(report, readShop)
			p.allows(p.user("kept"), clientv3.OpPut("/kept/x", ""))

			// A name that returns revives nothing, and one that somebody else has taken is not taken over.
			p.setUsers(shopUser + "," + reportUser)
			p.denies(shop, readShop)
			p.denies(report, readShop)
			p.allows(p.user("shop"), readShop)
			p.change(`{"etcd":{"auth":{"users":[{"name":"tenant","login":"Password","keys":[{"prefix":"/","access":"Read"}]}]}}}`)
			p.blockedBy(v1alpha1.ErrAuthentication, "already exist in etcd", "tenant")
			p.setUsers("")
			users, err := p.as(loginOf(t, p.readSecret("main-quorate-root"))).UserList(t.Context())
			if must(t, err); !slices.Equal(users.Users, []string{"root", "tenant"}) {
				t.Errorf("the users are %v", users.Users)
			}
		})
	}
}
