package cel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// rulePatience is how long the next AdmissionRule waits for a slow one. It also bounds how many run at once for a request.
	rulePatience = 200 * time.Millisecond
	// advisoryTime is the time of the Warn and Audit rules together. They cannot refuse, so they must not keep a processor from
	// other requests for long, nor make the API server give up on this one.
	advisoryTime = time.Second
	// advisoryGrace is what they keep of it if the Deny rules end at the deadline.
	advisoryGrace = advisoryTime / 2
)

var errOutOfTime = errors.New("the AdmissionRules for this request took too long")

// judgeUserRules evaluates AdmissionRules, of which those that deny come first, and adds their results to a verdict.
func (v *gateVars) judgeUserRules(ctx context.Context, rules []*gateRule, verdict *Verdict) {
	deadline := v.request.UserRulesDeadline
	if deadline.IsZero() {
		v.judge(ctx, rules, verdict)
		return
	}
	denying := slices.IndexFunc(rules, func(g *gateRule) bool { return g.action != ActionDeny })
	if denying < 0 {
		denying = len(rules)
	}
	v.judgeUntil(ctx, deadline, rules[:denying], verdict)
	if len(verdict.Findings) == 0 {
		left := min(advisoryTime, time.Until(deadline)+advisoryGrace)
		v.judgeUntil(ctx, time.Now().Add(left), rules[denying:], verdict)
	}
}

func (v *gateVars) judgeUntil(ctx context.Context, deadline time.Time, rules []*gateRule, verdict *Verdict) {
	if len(rules) == 0 {
		return
	}
	ctx, cancel := context.WithDeadlineCause(ctx, deadline, errOutOfTime)
	defer cancel()
	q := &ruleQueue{rules: rules, results: make([]Verdict, len(rules))}
	q.work(ctx, v)
	q.successors.Wait()
	for _, result := range q.results {
		verdict.Findings = append(verdict.Findings, result.Findings...)
		verdict.Warnings = append(verdict.Warnings, result.Warnings...)
		verdict.Audited = append(verdict.Audited, result.Audited...)
		verdict.Bypasses = append(verdict.Bypasses, result.Bypasses...)
	}
}

// ruleQueue evaluates rules in their order. Most take microseconds, so one goroutine does that. If a rule is slow, a successor
// continues with the rest, and the slow rule keeps its time.
type ruleQueue struct {
	rules      []*gateRule
	results    []Verdict
	taken      atomic.Int64
	successors sync.WaitGroup
}

func (q *ruleQueue) work(ctx context.Context, vars *gateVars) {
	succeed := func() {
		defer q.successors.Done()
		q.work(ctx, &gateVars{request: vars.request, kind: vars.kind})
	}
	for {
		i := int(q.taken.Add(1)) - 1
		if i >= len(q.rules) {
			return
		}
		q.successors.Add(1)
		successor := time.AfterFunc(rulePatience, succeed)
		q.judge(ctx, vars, i)
		if !successor.Stop() {
			return
		}
		q.successors.Done()
	}
}

// judge recovers from a panic, which would end the process in a successor.
func (q *ruleQueue) judge(ctx context.Context, vars *gateVars, i int) {
	defer func() {
		if p := recover(); p != nil {
			q.results[i] = engineError(fmt.Errorf("the engine failed: %v", p))
		}
	}()
	vars.judge(ctx, q.rules[i:i+1], &q.results[i])
}
