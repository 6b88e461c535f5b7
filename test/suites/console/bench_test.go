package console

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/world"
)

// BenchmarkFirstPage sets the list of 1,000 Etcds and 200 TalosClusters against the five lists
// that it is made of, read at once and thrown away undecoded.
func BenchmarkFirstPage(b *testing.B) {
	s := newScene(b, "many")
	for i := range 1000 {
		s.etcd(fmt.Sprint("etcd-", i), 3, 3)
	}
	for i := range 200 {
		s.talos(fmt.Sprint("talos", i), 3, 5)
	}
	c := s.console(world.Alice)
	var lists, pages []time.Duration
	for b.Loop() {
		began := time.Now()
		var asked sync.WaitGroup
		for _, resource := range []string{"etcds", "etcdbackups", "externaletcdbackups", "talosclusters", "talosmachines", "talosetcdbackups", "talosoperations"} {
			asked.Go(func() {
				if _, err := shared.Client().CoreV1().RESTClient().Get().AbsPath("/apis/quorate.dev/v1alpha1/namespaces/many", resource).DoRaw(b.Context()); err != nil {
					b.Error(err)
				}
			})
		}
		asked.Wait()
		lists, began = append(lists, time.Since(began)), time.Now()
		answer, err := c.Client.Get(c.Base + "/")
		must(b, err)
		page, err := io.ReadAll(answer.Body)
		must(b, errors.Join(err, answer.Body.Close()))
		pages = append(pages, time.Since(began))
		if rows := bytes.Count(page, []byte("<tr id=")); rows != 1200 {
			b.Fatalf("the page has %d clusters", rows)
		}
	}
	for unit, times := range map[string][]time.Duration{"ms-lists": lists, "ms-page": pages} {
		slices.Sort(times)
		b.ReportMetric(float64(times[len(times)/2].Milliseconds()), unit)
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.PID()))
	if peak := regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status); peak != nil {
		kib, _ := strconv.Atoi(string(peak[1]))
		b.ReportMetric(float64(kib>>10), "MiB-peak")
	}
}
