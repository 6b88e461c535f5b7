package restoreplan

import (
	"context"
	"errors"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// ask reads what lies beyond the API server, and says of each piece if it could not.
func (f *facts) ask(ctx context.Context, beyond Beyond) {
	for _, question := range []struct {
		failed string
		ask    func(context.Context, Beyond) error
	}{
		{"What is recorded beside the snapshot could not be read", f.askThen},
		{"The CAs and the key of the backups could not be compared", f.askSecrets},
		{"Whether another restore has begun could not be read", f.askMarker},
		{"etcd's revision and alarms could not be read", f.askNow},
		{"Where wiped control planes look for etcd could not be asked", f.askJoinsAt},
	} {
		bounded, cancel := context.WithTimeout(ctx, askTimeout)
		err := question.ask(bounded, beyond)
		cancel()
		if err != nil {
			f.missing(question.failed, err)
		}
	}
	if f.then == nil {
		return
	}
	if err := f.askFound(ctx, beyond); errors.Is(err, snapshot.ErrDamaged) {
		f.damaged = err.Error()
		return
	} else if err != nil {
		f.missing("What the controllers will find after the rewind could not be read in the snapshot", err)
	}
	if err := f.compare(ctx, beyond); err != nil {
		f.missing("Objects of now and of the snapshot could not be compared", err)
	}
}

// askThen also knows of a snapshot that the backup's status does not list yet, or that is
// gone although it does. Where nobody named one, the newest is taken that is not gone and
// whose description can be believed.
func (f *facts) askThen(ctx context.Context, beyond Beyond) error {
	then, err := beyond.Then(ctx, f.snapshot.Name)
	if unfit(then, err) && f.request.Snapshot == "" {
		for _, s := range defaults(f.backup)[1:] {
			older, failed := beyond.Then(ctx, s.Name)
			if unfit(older, failed) {
				continue
			}
			if failed == nil {
				f.gone, f.snapshot = f.snapshot.Name, s
			}
			then, err = older, failed
			break
		}
	}
	if errors.Is(err, ErrNotWhole) {
		f.listed = false
		return nil
	}
	if err != nil {
		return err
	}
	f.then, f.listed = &then, true
	f.snapshot.Time.Time = then.Time
	if then.Revision > 0 {
		f.snapshot.Revision = then.Revision
	}
	return nil
}

func unfit(t Then, err error) bool {
	return errors.Is(err, ErrNotWhole) || err == nil && t.Unproved != ""
}

func (f *facts) askSecrets(ctx context.Context, beyond Beyond) (err error) {
	f.secrets, err = beyond.Secrets(ctx)
	return err
}

func (f *facts) askMarker(ctx context.Context, beyond Beyond) (err error) {
	f.marker, err = beyond.Marker(ctx)
	return err
}

func (f *facts) askNow(ctx context.Context, beyond Beyond) error {
	now, err := beyond.Now(ctx)
	if err != nil {
		return err
	}
	f.alarms = now.Alarms
	if now.Revision > 0 {
		f.revision = now.Revision
	}
	return nil
}

func (f *facts) askJoinsAt(ctx context.Context, beyond Beyond) (err error) {
	f.joinsAt, err = beyond.JoinsAt(ctx)
	return err
}

func (f *facts) askFound(ctx context.Context, beyond Beyond) error {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	found, err := beyond.Found(ctx, f.snapshot.Name)
	if err == nil {
		f.found = &found
	}
	return err
}

func (f *facts) compare(ctx context.Context, beyond Beyond) (err error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	f.differences, err = compare(ctx, beyond.KeysNow(ctx, registry), beyond.KeysThen(ctx, f.snapshot.Name, registry), f.snapshot.Revision)
	if err == nil && f.lost().Revisions >= restore.RevisionBump {
		f.unknown = append(f.unknown, "A restore lies between the snapshot and now: objects that it set back are not counted as changed.")
	}
	return err
}
