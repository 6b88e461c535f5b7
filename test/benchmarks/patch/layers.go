package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/test/harness/world"
)

// layersCommand is the argument that compares an ordinary installation with the same CRD without any rules.
const layersCommand = "all-layers"

const readyEtcd = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: main, namespace: shop, finalizers: [quorate.dev/etcd]}
spec:
  replicas: 3
  etcd: {version: 3.6.16}
  storage: {size: 8Gi}
`

// readyStatus is what the controller reports for that Etcd.
const readyStatus = `{"status": {
"autoCompaction": {"mode": "Periodic", "retention": "1h"},
"clusterID": "eea44835dfe56bcb", "clusterVersion": "3.6.0", "version": "3.6.16",
"conditions": [
  {"type": "ScaleOperationInProgress", "status": "False", "reason": "NoScaleOperation", "message": "No membership change is in progress.",
   "lastTransitionTime": "2030-01-06T14:55:13Z", "observedGeneration": 1},
  {"type": "Quorate", "status": "True", "reason": "Quorate", "message": "3 of 3 voters healthy, quorum 2.",
   "lastTransitionTime": "2030-01-06T14:55:26Z", "observedGeneration": 1},
  {"type": "Ready", "status": "True", "reason": "AsAsked", "message": "The cluster has 3 healthy voters.",
   "lastTransitionTime": "2030-01-06T14:55:27Z", "observedGeneration": 1}],
"connection": {"endpoint": "https://main.shop.svc:2379", "secretName": "main-client-tls"},
"lastOperation": {"type": "Reconcile", "state": "Succeeded", "description": "The cluster matches the spec.",
  "lastUpdateTime": "2030-01-06T14:55:27Z", "runID": "2dbf826a-7613-44b8-aa54-1159181bd0d2"},
"members": [
  {"name": "main-0", "id": "91e2752ef95d1366", "role": "voter", "started": true, "healthy": true, "leader": true,
   "version": "3.6.16", "databaseSize": 24576},
  {"name": "main-1", "id": "9a6015fea218608", "role": "voter", "started": true, "healthy": true, "leader": false,
   "version": "3.6.16", "databaseSize": 24576},
  {"name": "main-2", "id": "e11723cbd9a1e4c8", "role": "voter", "started": true, "healthy": true, "leader": false,
   "version": "3.6.16", "databaseSize": 24576}],
"observedGeneration": 1, "replicas": 3, "hibernatedReplicas": 3, "origin": {"empty": true}, "peerTLS": "Enabled",
"selector": "app.kubernetes.io/instance=main,app.kubernetes.io/managed-by=quorate,app.kubernetes.io/name=etcd",
"space": {"free": "7900Mi", "inUse": "1Mi", "quota": "2Gi", "size": "1Mi", "volume": "8Gi"},
"trusted": "client: main-quorate-client-ca (627135ac); peer: main-quorate-peer-ca (aeee09a5)"}}`

// updates are changes that the rules read and admit, and one that no rule reads.
var updates = []struct{ name, patch string }{
	{"scale-out", `{"spec":{"replicas":5}}`},
	{"memory limit", `{"spec":{"pod":{"resources":{"limits":{"memory":"4Gi"}}}}}`},
	{"etcd version", `{"spec":{"etcd":{"version":"3.6.17"}}}`},
	{"label", `{"metadata":{"labels":{"team":"shop"}}}`},
}

// benchLayers prints two sides for each update. It alternates between two control planes, because a cluster has only one CRD for a
// kind. They swap roles halfway, which cancels any difference between them.
func benchLayers(ctx context.Context, out io.Writer) (err error) {
	var worlds []*world.World
	for range 2 {
		w, failure := world.Start(ctx, world.Options{})
		if failure != nil {
			return failure
		}
		defer func() { err = errors.Join(err, w.Stop()) }()
		if err := createReadyEtcd(ctx, w); err != nil {
			return err
		}
		worlds = append(worlds, w)
	}
	var sides []*side
	for _, update := range updates {
		sides = append(sides,
			&side{Name: update.name, namespace: "shop", dryRunOf: update.patch},
			&side{Name: "the same CRD without rules", namespace: "shop", dryRunOf: update.patch})
	}
	for range 2 {
		for i, layers := range [][]cel.Layer{world.AllLayers, nil} {
			if err := worlds[i].Enforce(ctx, layers...); err != nil {
				return err
			}
			person, err := client(worlds[i], world.Alice)
			if err != nil {
				return err
			}
			for pair := range slices.Chunk(sides, 2) {
				pair[i].person = person
			}
		}
		fmt.Fprintln(os.Stderr, "measuring PATCH …")
		if err := measureSides(ctx, sides, patches/4); err != nil {
			return err
		}
		slices.Reverse(worlds)
	}
	return json.NewEncoder(out).Encode(sides)
}

func createReadyEtcd(ctx context.Context, w *world.World) error {
	controller, err := client(w, world.Controller)
	if err == nil {
		err = w.Apply(ctx, readyEtcd)
	}
	if err != nil {
		return err
	}
	request := (&side{namespace: "shop"}).request(controller, readyStatus, "status")
	if err := request.Param("fieldValidation", "Strict").Do(ctx).Error(); err != nil {
		return fmt.Errorf("write the status: %w", err)
	}
	return nil
}
