// Package webhooks is the gate: it takes an AdmissionReview and gives a verdict,
// and refuses whatever it cannot judge.
//
// A review runs through one file a step: decode (wire form to values), request (values to a cel.Request), scale (the parents behind
// a Scale), the judge, reserve (for a request that disrupts members), and respond (verdict to wire form). The rules ask the API server
// through live and authorizer. Nothing is judged from a cache. Whatever fails on the way is a refusal with a text, never an
// allowance: an allowance needs a verdict.
package webhooks
