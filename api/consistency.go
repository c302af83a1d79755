package api

import "context"

// verifier is a Leader that can be deposed without knowing it.
type verifier interface {
	// Verify proves that this node leads and has applied all that was committed before the call.
	Verify(ctx context.Context) error
}

// verifyLeadership comes before every change. Handlers refuse by what they read, and nothing is committed then that would expose a stale state.
func (s *Server) verifyLeadership(ctx context.Context) error {
	if v, ok := s.cfg.Leader.(verifier); ok {
		return v.Verify(ctx)
	}
	s.catchUp(ctx)
	return nil
}
