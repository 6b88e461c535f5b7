package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
)

// targetForm is the dialog in which the user chooses a time, a revision or the latest state of one backup.
type targetForm struct {
	Cluster                 link
	Path, Namespace, Backup string
	// IsTalos is set if the form starts a plan, which needs a POST.
	IsTalos   bool
	Recording *report.Recording
	// Sent has the fields of a form that is shown again, because of Errors.
	Sent   url.Values
	Errors []string
}

// targetPage shows the form for the backup that the request's path names. invalid is why the request's fields were not accepted, or nil.
func targetPage[T any, B interface {
	*T
	v1alpha1.Backup
}](s *server, invalid error) view {
	return func(r *http.Request) (*page, error) {
		b, key := B(new(T)), keyOf(r)
		key.Name = r.PathValue("backup")
		if err := s.kube.Get(r.Context(), key, b); err != nil {
			return nil, err
		}
		if b.BackupSpec().ClusterRef.Name != keyOf(r).Name {
			return nil, requestError{http.StatusNotFound, fmt.Sprintf("Backup %s belongs to another cluster.", key.Name)}
		}
		f := &targetForm{
			Sent:    r.Form,
			Cluster: pageOf(b), Path: r.URL.Path, Namespace: key.Namespace, Backup: key.Name, Recording: report.RecordingOf(b, maxSnapshots),
		}
		_, f.IsTalos = any(b).(*v1alpha1.TalosEtcdBackup)
		p := dialogPage("target", f.Cluster, f, cmp.Or(b.BackupStatus().Continuous, &v1alpha1.ContinuousStatus{}))
		if invalid != nil {
			return s.refuse(p, &f.Errors, invalid)
		}
		return p, nil
	}
}

var errNoTarget = requestError{http.StatusBadRequest, `Choose a point in time: the field "to" must be time, revision or latest.`}

// targetOf reads the fields of a targetForm. It returns nil if the request has none of them.
func targetOf(r *http.Request) (*v1alpha1.RestoreTarget, error) {
	to := r.FormValue("to")
	switch value := strings.TrimSpace(r.FormValue(to)); to {
	case "latest":
		return &v1alpha1.RestoreTarget{Latest: true}, nil
	case "time":
		for _, layout := range []string{time.RFC3339, time.DateTime, time.DateTime + " UTC"} {
			if at, err := time.Parse(layout, value); err == nil {
				return &v1alpha1.RestoreTarget{Time: new(metav1.NewTime(at.UTC().Truncate(time.Second)))}, nil
			}
		}
		return nil, requestError{http.StatusBadRequest, fmt.Sprintf("%q is not a time. Enter one in UTC, such as 2030-01-02 15:04:05.", value)}
	case "revision":
		// The pages group the digits of a revision with spaces.
		if revision, err := strconv.ParseInt(strings.Join(strings.Fields(value), ""), 10, 64); err == nil && revision > 0 {
			return &v1alpha1.RestoreTarget{Revision: revision}, nil
		}
		return nil, requestError{http.StatusBadRequest, fmt.Sprintf("%q is not a revision. Enter a number such as 48100.", value)}
	}
	if to == "" && r.FormValue("time") == "" && r.FormValue("revision") == "" {
		return nil, nil
	}
	return nil, errNoTarget
}
