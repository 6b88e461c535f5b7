package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// recording is what a continuous backup can restore.
type recording struct {
	State   state
	Message string
	// Until is when the store last had every change, and Verified when a replay was last checked. Both may be nil.
	Until, Verified *metav1.Time
	Ranges          []restorable
	// Older is the number of ranges that are not listed.
	Older int
}

type restorable struct {
	v1alpha1.RestorableRange
	// GapSince is the end of the range before this one, if there is one.
	GapSince *metav1.Time
}

// recordingOf lists at most limit ranges. It returns nil if the backup neither records nor has recorded changes.
func recordingOf(b v1alpha1.Backup, limit int) *recording {
	status, wanted := b.BackupStatus(), b.BackupSpec().Continuous != nil
	if !wanted && status.Continuous == nil {
		return nil
	}
	recorded := cmp.Or(status.Continuous, &v1alpha1.ContinuousStatus{})
	r := &recording{Until: recorded.RecordedUntil, Verified: recorded.Verified, Older: max(0, len(recorded.Ranges)-limit)}
	switch c := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionRecording); {
	case !wanted:
		r.State, r.Message = state{off, "Not recording"}, "spec.continuous is not set."
	case c == nil:
		r.State = state{busy, "Starting to record"}
	case c.Status != metav1.ConditionTrue:
		r.State, r.Message = state{warn, "Not recording"}, c.Message
		if c.Reason == v1alpha1.ReasonHibernated || c.Reason == v1alpha1.ReasonRestoreInProgress {
			r.State.Severity = off
		}
	case r.Until != nil && now().Sub(r.Until.Time) > cmp.Or(b.BackupSpec().Continuous.Interval.Duration, v1alpha1.DefaultContinuousInterval)+behindAfter:
		// The condition stays True if no manager runs.
		r.State, r.Message = state{warn, "Recording is behind"}, "Recent changes have not reached the object store."
	default:
		r.State = state{good, "Recording"}
	}
	for i, span := range recorded.Ranges[:len(recorded.Ranges)-r.Older] {
		if r.Ranges = append(r.Ranges, restorable{RestorableRange: span}); i+1 < len(recorded.Ranges) {
			r.Ranges[i].GapSince = &recorded.Ranges[i+1].To
		}
	}
	return r
}

// behindAfter is how much later than its interval an upload may be reported.
const behindAfter = 5 * time.Minute

// targetForm is the dialog in which the user chooses a time, a revision or the latest state of one backup.
type targetForm struct {
	Cluster                 link
	Path, Namespace, Backup string
	// IsTalos is set if the form starts a plan, which needs a POST.
	IsTalos   bool
	Recording *recording
}

// targetPage shows the form for the backup that the request's path names.
func targetPage[T any, B interface {
	*T
	v1alpha1.Backup
}](s *server) view {
	return func(r *http.Request) (*page, error) {
		b, key := B(new(T)), keyOf(r)
		key.Name = r.PathValue("backup")
		if err := s.kube.Get(r.Context(), key, b); err != nil {
			return nil, err
		}
		if b.BackupSpec().ClusterRef.Name != keyOf(r).Name {
			return nil, requestError{http.StatusNotFound, fmt.Sprintf("Backup %s belongs to another cluster.", key.Name)}
		}
		f := targetForm{Cluster: pageOf(b), Path: r.URL.Path, Namespace: key.Namespace, Backup: key.Name, Recording: recordingOf(b, maxSnapshots)}
		_, f.IsTalos = any(b).(*v1alpha1.TalosEtcdBackup)
		return dialogPage("target", f.Cluster, f, cmp.Or(b.BackupStatus().Continuous, &v1alpha1.ContinuousStatus{})), nil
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
