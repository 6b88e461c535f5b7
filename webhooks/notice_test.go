package webhooks

import (
	"fmt"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

const statefulSets = `{"group":"apps","version":"v1","resource":"statefulsets"}`

func setWith(uid, volumes string) string {
	return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"namespace":"ns","name":"orders","uid":%q},
		"spec":{"replicas":3,"template":{"spec":{"volumes":[%s]}}}}`, uid, volumes)
}

const scripts, token = `{"name":"a","configMap":{"name":"scripts"}}`, `{"name":"b","secret":{"secretName":"token"}}`

func (c *chart) dropSecret(uid string, isDryRun bool) *admissionv1.AdmissionResponse {
	return c.ask(fields{
		"resource": statefulSets, "operation": `"UPDATE"`, "name": `"orders"`, "dryRun": fmt.Sprint(isDryRun),
		"oldObject": setWith(uid, scripts+","+token), "object": setWith(uid, scripts),
	})
}

func TestUpdateTellsTheManagerWhatItDrops(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.wantAdmitted(c.dropSecret("uid-set", true))
	c.wantAdmitted(c.dropSecret("guessed", false))
	if len(c.notices) > 0 {
		t.Fatalf("a dry run or a forged review has posted %+v", c.notices)
	}
	c.wantAdmitted(c.dropSecret("uid-set", false))
	if len(c.notices) != 1 || !slices.Equal(c.notices[0].Dropped, []string{"secrets/token"}) || c.notices[0].DeletionRefused {
		t.Errorf("got the notices %+v", c.notices)
	}
	c.wantAdmitted(c.ask(fields{
		"resource": statefulSets, "operation": `"UPDATE"`, "name": `"orders"`,
		"oldObject": setWith("uid-set", scripts), "object": setWith("uid-set", scripts+","+token),
	}))
	if dropped := c.external.Status.Notice.Dropped; len(dropped) > 0 {
		t.Errorf("after a rollback, %v can still be deleted", dropped)
	}
}

func TestOnlyARefusedDeletionIsNoticed(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	deleteSet := func(policy string) *admissionv1.AdmissionResponse {
		return c.ask(fields{
			"resource": statefulSets, "operation": `"DELETE"`, "name": `"orders"`, "object": "null", "oldObject": setWith("uid-set", ""),
			"options": fmt.Sprintf(`{"propagationPolicy":%q}`, policy),
		})
	}
	c.wantAdmitted(deleteSet("Orphan"))
	c.wantRefused(deleteSet("Background"), "(statefulset-kept)")
	if len(c.notices) != 1 || !c.notices[0].DeletionRefused {
		t.Errorf("got the notices %+v", c.notices)
	}
}

func TestScaleDownIsJudgedByANewCheck(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.wantRefused(c.scale("uid-set", 1), "would keep 1 of 3 voters")
	c.onNotice = func() { c.external.Status.Members = c.external.Status.Members[:1] } // A hook has removed the others.
	c.wantAdmitted(c.scale("uid-set", 1))
}

// The status has no members from which the PVC's name could be taken.
func TestTerminatingPVCIsFoundWithoutAMemberList(t *testing.T) {
	c := newChart(t, 1, v1alpha1.ExternalDeny)
	c.external.Status = v1alpha1.ExternalEtcdStatus{StatefulSet: c.external.Status.StatefulSet}
	pvc := memberPVC(0, false)
	c.mustDelete(pvc)
	pvc.Finalizers = []string{"kubernetes.io/pvc-protection"}
	c.create(pvc)
	c.mustDelete(pvc)
	if err := c.Client.Update(t.Context(), c.external); err != nil {
		t.Fatal(err)
	}
	c.wantRefused(c.askToDelete(c.pods[0]), "The data of this pod would not outlast it.")
}
