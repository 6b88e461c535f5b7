package remote

import (
	"context"

	"github.com/quorate/quorate/internal/member/agent"
)

// Voters returns the IDs of the voters in the log of an ordinal. It returns none after an error, and for an older agent.
func (c *Client) Voters(ctx context.Context, ordinal int) []uint64 {
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	report, err := agent.AskVoters(ctx, c.agentClient(), c.agentAddress(ordinal))
	if err != nil || report.Name != c.State.Names.Pod(ordinal) {
		return nil
	}
	return report.Voters
}
