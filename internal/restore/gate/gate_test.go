package gate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
)

const (
	rewind     = "TalosOperation plant/rewind restores TalosCluster factory from etcd-20300102T150405Z.snapshot.age (Rejoining)"
	restoring1 = "A restore is in progress, so irreversible actions are paused until it completes: " + rewind +
		". See quorate operation list. If the restore is stuck, finish it with quorate restore talos-offline."
	unsure  = "Irreversible actions are paused until Quorate confirms that no restore is in progress. "
	nightly = "The store of TalosEtcdBackup plant/nightly (bucket backups at https://s3.example.com, prefix nightly)"
	silence = unsure + nightly + " cannot be checked: ask s3.example.com: connection refused. Quorate keeps retrying. Fix access to the store, or delete the TalosEtcdBackup if the store no longer exists."
)

var errAway = errors.New("ask s3.example.com: connection refused")

// Where nothing is backed up nothing can be restored.
func TestNoBackups(t *testing.T) {
	w := newWorld(t)
	w.waits("factory", "")
	w.waits("", "")
}

// Each store is asked once in a term: for a cluster its own ones, and those of the cluster
// that hosts the API server.
func TestStoresWithoutMarker(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"), backup("other", "mill"))
	w.waits("factory", "")
	w.asks("other", 0)
	w.waits("", "")
	w.asks("other", 0)
	w.waits("mill", "")
	w.after(time.Hour)
	w.waits("mill", "")
	w.asks("nightly", 1)
	w.asks("other", 1)
}

// A marker closes the gate of its cluster until it is gone, and where that cluster hosts the
// API server, all others.
func TestMarkerCloses(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"), backup("other", "mill"))
	w.marker["nightly"], w.marker["other"] = rewind, "another"
	w.waits("factory", restoring1)
	w.waits("", restoring1)
	w.waits("mill", strings.Replace(restoring1, rewind, rewind+"; another", 1))
	w.asks("nightly", 1)
	w.marker["nightly"] = ""
	w.waits("factory", restoring1)
	w.after(markedPause)
	w.waits("factory", "")
	w.waits("", "")
	w.asks("nightly", 2)
}

// What a restore of one cluster means for an act elsewhere, by where that cluster hosts and
// by whether its store has a marker, does not answer, or is being restored by this process.
// Nobody reads names, endpoints or errors of another namespace.
func TestWhoWaitsForWhom(t *testing.T) {
	const secret = "secret.example.com"
	for _, c := range []struct {
		label             string
		is                Hosting
		namespace         string
		waits, names      bool
		marked, otherwise string
	}{
		{"the host, its own namespace", Here, "plant", true, true, "", ""},
		{"the host, another namespace", Here, "tenant", true, false, restoringHere, unsureHere},
		{"a cluster elsewhere, its own namespace", Elsewhere, "plant", false, false, "", ""},
		{"a cluster elsewhere, another namespace", Elsewhere, "tenant", false, false, "", ""},
		{"nothing proves it, its own namespace", Unproven, "plant", true, true, "", ""},
		{"nothing proves it, another namespace", Unproven, "tenant", false, false, "", ""},
	} {
		t.Run(c.label, func(t *testing.T) {
			for _, act := range []string{"", "press"} {
				waits := c.waits && (act == "" || c.is == Here)
				for how, set := range map[string]func(*world){
					"marked":  func(w *world) { w.marker["nightly"] = secret },
					"silent":  func(w *world) { w.fault["nightly"] = errors.New(secret) },
					"running": func(w *world) { w.gate.Close("plant", "factory", secret) },
				} {
					w := newWorld(t, backup("nightly", "factory"))
					w.is["factory"] = c.is
					set(w)
					why, err := w.gate.Wait(t.Context(), c.namespace, act)
					if err != nil || (why != "") != waits || strings.Contains(why, secret) != (waits && c.names) {
						t.Errorf("%s, act of %q: %q, %v", how, act, why, err)
					}
					want := c.marked
					if how == "silent" {
						want = c.otherwise
					}
					if want != "" && why != want {
						t.Errorf("%s, act of %q\ngot  %q\nwant %q", how, act, why, want)
					}
				}
			}
		})
	}
}

// Where a cluster hosts is asked once in a minute, and anew after a rewind; an API server
// that does not tell leaves the gate closed.
func TestHostsAreAsked(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"), backup("weekly", "factory"))
	for _, want := range []int{1, 1, 2} {
		if w.waits("", ""); w.proofs != want {
			t.Errorf("asked %d times, want %d", w.proofs, want)
		}
		w.after(hostedFor / 2)
	}
	w.gate.forget()
	w.hostsFail = errAway
	if why, err := w.gate.Wait(t.Context(), "plant", ""); !errors.Is(err, errAway) {
		t.Errorf("got %q, %v", why, err)
	}
}

// A store that does not answer keeps the gate closed, and is asked again after 1 s, 2 s
// and so on up to a minute.
func TestSilentStore(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"))
	w.fault["nightly"] = errAway
	want := 0
	for _, pause := range []time.Duration{0, 1, 2, 4, 8, 16, 32, 60, 60} {
		if pause > 0 {
			w.after(pause*time.Second - time.Millisecond)
			w.waits("factory", silence)
			w.asks("nightly", want)
			w.after(time.Millisecond)
		}
		want++
		w.waits("factory", silence)
		w.asks("nightly", want)
	}
	w.fault["nightly"] = nil
	w.after(lastPause)
	w.waits("factory", "")
}

// A store that falls silent while it has a marker is told with both.
func TestSilentWithMarker(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"))
	w.marker["nightly"] = rewind
	w.waits("factory", restoring1)
	w.fault["nightly"] = errAway
	w.after(markedPause)
	w.waits("factory", silence+" At the last successful check, it contained a restore marker: "+rewind+".")
}

// A backup that is made or changed later in the term is asked before the gate opens
// again, and one that is deleted keeps nothing closed.
func TestLaterBackups(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"))
	w.waits("factory", "")
	late := backup("late", "factory")
	w.marker["late"] = rewind
	w.create(late)
	w.waits("factory", restoring1)
	if err := w.api.Delete(t.Context(), late); err != nil {
		t.Fatal(err)
	}
	w.waits("factory", "")
	moved := &v1alpha1.TalosEtcdBackup{}
	if err := w.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "nightly"}, moved); err != nil {
		t.Fatal(err)
	}
	moved.Generation, w.marker["nightly"] = 2, rewind
	if err := w.api.Update(t.Context(), moved); err != nil {
		t.Fatal(err)
	}
	w.waits("factory", restoring1)
}

// A restore that this process runs closes the gate at once; after it the stores are
// asked once more.
func TestRunningRestoreCloses(t *testing.T) {
	w := newWorld(t, backup("nightly", "factory"))
	w.waits("factory", "")
	w.gate.Close("plant", "factory", rewind)
	w.waits("factory", restoring1)
	w.waits("", restoring1)
	w.waits("mill", restoring1)
	w.asks("nightly", 1)
	w.marker["nightly"] = rewind
	w.gate.Open("plant", "factory")
	w.waits("factory", restoring1)
	w.asks("nightly", 2)
}

// One question at a time is put to a store, and whoever comes meanwhile is not held up;
// a restore that begins meanwhile is heard.
func TestOneQuestionAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, backup("nightly", "factory"))
		w.hang = make(chan struct{})
		first := make(chan string)
		go func() {
			why, err := w.gate.Wait(t.Context(), "plant", "factory")
			if err != nil {
				t.Error(err)
			}
			first <- why
		}()
		synctest.Wait()
		w.waits("factory", unsure+nightly+" is being checked.")
		w.gate.Close("plant", "factory", rewind)
		close(w.hang)
		if why := <-first; why != restoring1 {
			t.Errorf("the first hears %q", why)
		}
		w.asks("nightly", 1)
	})
}

// A store that hangs holds up nobody for longer than two seconds, and is given up after ten.
func TestDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, backup("nightly", "factory"))
		w.hang = make(chan struct{})
		began := time.Now()
		w.waits("factory", unsure+nightly+" is being checked.")
		if took := time.Since(began); took != patience {
			t.Errorf("it took %s", took)
		}
		<-time.After(askTimeout - patience)
		synctest.Wait()
		w.waits("factory", unsure+nightly+" cannot be checked: context deadline exceeded. Quorate keeps retrying. Fix access to the store, or delete the TalosEtcdBackup if the store no longer exists.")
	})
}

// Stores are asked side by side, and those that never answered before those that failed, so
// that silent ones hide none that has a marker.
func TestSilentStoresHideNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var backups []client.Object
		for i := range 2 * atOnce {
			backups = append(backups, backup(fmt.Sprintf("away-%02d", i), "factory"))
		}
		w := newWorld(t, backups...)
		w.hang = make(chan struct{})
		w.says(t)
		<-time.After(2 * askTimeout)
		synctest.Wait()
		w.answers, w.marker["nightly"] = "nightly", rewind
		w.create(backup("nightly", "factory"))
		w.after(time.Hour)
		if why := w.says(t); !strings.Contains(why, restoring1) {
			t.Errorf("the marker is not seen beside silent stores: %q", why)
		}
		<-time.After(2 * askTimeout)
	})
}

// Who gives up says nothing of the store, which is asked on.
func TestCallerGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, backup("nightly", "factory"))
		w.hang = make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if why, err := w.gate.Wait(ctx, "plant", "factory"); !errors.Is(err, context.Canceled) || why != "" {
			t.Errorf("got %q, %v", why, err)
		}
		close(w.hang)
		synctest.Wait()
		w.waits("factory", "")
		w.asks("nightly", 1)
	})
}

// An API server that does not answer leaves the gate closed.
func TestNoListOfBackups(t *testing.T) {
	w := newWorld(t)
	w.gate.live = interceptor.NewClient(w.api, interceptor.Funcs{
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error { return errAway },
	})
	if _, err := w.gate.Wait(t.Context(), "plant", ""); !errors.Is(err, errAway) {
		t.Errorf("error %v", err)
	}
}
