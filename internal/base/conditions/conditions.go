// Package conditions writes what reconcilers say in status conditions and events: in
// the length that the API takes, and with the time since when something has been so.
package conditions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// MaxMessage is what a condition's message may have, MaxNote an event's; in bytes.
	MaxMessage = 4096
	MaxNote    = 1024
)

// Cut shortens a text to so many bytes, and leaves no part of a character.
func Cut(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "")
}

// Request returns an annotation that requests work, shortened to the length of the status fields that record it.
func Request(object metav1.Object, annotation string) string {
	return Cut(object.GetAnnotations()[annotation], 253)
}

// OneLine is an error's text in one line, without a full stop.
func OneLine(err error) string {
	return strings.TrimSuffix(strings.Join(strings.Fields(explainTimeout(err)), " "), ".")
}

// Sentence is an error's text as a sentence of its own.
func Sentence(err error) string { return OneLine(err) + "." }

// Set keeps the time of the last transition unless status or reason change: how long
// something has been so for one reason is what people ask. c.LastTransitionTime is now.
func Set(all *[]metav1.Condition, c metav1.Condition) {
	if before := meta.FindStatusCondition(*all, c.Type); before != nil && before.Status == c.Status && before.Reason != c.Reason {
		before.LastTransitionTime = c.LastTransitionTime
	}
	c.Message = Cut(c.Message, MaxMessage)
	meta.SetStatusCondition(all, c)
}

// StatusOf converts a boolean to the status of a condition.
func StatusOf(is bool) metav1.ConditionStatus {
	if is {
		return metav1.ConditionTrue
	}
	return metav1.ConditionFalse
}

// List joins the first names of a list, and counts the rest.
func List(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// Time formats a time for a message.
func Time(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// IsPodReady reports whether a pod has the condition Ready.
func IsPodReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// IsPodAvailable reports whether a pod exists, is ready and is not Terminating, so that Kubernetes counts it towards a PDB.
func IsPodAvailable(pod *corev1.Pod) bool {
	return pod != nil && IsPodReady(pod) && pod.DeletionTimestamp.IsZero()
}
