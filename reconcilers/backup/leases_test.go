package backup

import "context"

func (w *watchedWorld) Leases(context.Context) (map[int64]int64, error) { return nil, nil }
