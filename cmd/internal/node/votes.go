package node

import "context"

// handOverVote moves this node's vote to a spare while the node gives its work back.
func (n *node) handOverVote(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.givingBack())
	defer cancel()
	if err := n.membership.handOverVote(ctx); err != nil {
		n.logger.Warn("stopping with a vote; check ctl status --machine before stopping another node", "error", err)
	}
}

// VoterHealth gives the API the voters, from which it derives the failure tolerance.
func (m *manyMembers) VoterHealth() map[string]bool { return m.member.VoterHealth() }

// VoterHealth gives the API the only voter.
func (m soleMember) VoterHealth() map[string]bool { return m.member.VoterHealth() }
