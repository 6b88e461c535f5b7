package cel

import (
	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
)

// Reservation is a disruption of an Etcd's member that was admitted, and that the live objects may not show yet.
type Reservation struct {
	// Member is the name of the member's pod.
	Member string `json:"member"`
	// Description names the disruption and its expiry, for a message.
	Description string `json:"description"`
}

const (
	ReservationsVar = "reservations"
	etcdNameVar     = "etcdName"
)

var reservationsVariable = celgo.Variable(ReservationsVar, celgo.ListType(celgo.MapType(celgo.StringType, celgo.StringType)))

func reservationsValue(reservations []Reservation) ref.Val {
	items := make([]map[string]string, len(reservations))
	for i, r := range reservations {
		items[i] = map[string]string{"member": r.Member, "description": r.Description}
	}
	return types.DefaultTypeAdapter.NativeToValue(items)
}
