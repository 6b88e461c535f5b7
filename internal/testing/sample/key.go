package sample

import "github.com/quorate/quorate/internal/snapshot"

// Bundle is as much of a cluster's secrets bundle as its key follows from.
func Bundle(cluster string) []byte {
	return []byte("cluster: {id: " + cluster + ", secret: c2VjcmV0}\nsecrets: {secretboxencryptionsecret: Ym94}\n")
}

// Key is that of a cluster's Bundle.
func Key(cluster string) *snapshot.Key {
	key, err := snapshot.DeriveKey(Bundle(cluster))
	if err != nil {
		panic(err)
	}
	return key
}
