package standalone

import "os"

// snapshotCommand is empty, because Windows has no signal for users.
const snapshotCommand = ""

func notifyOfRequests(chan<- os.Signal) {}
