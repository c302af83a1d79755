package store

import "context"

// CursorSource is a Source that can stat a run of neighboring keys with less work than separate calls
// to Stat would take.
type CursorSource interface {
	NewStatCursor() StatCursor
}

// StatCursor stats keys in quick succession. It is not safe for concurrent use, and must be closed.
type StatCursor interface {
	// Stat is like Source.Stat, but may miss a change that was made after the cursor was created.
	Stat(ctx context.Context, key string) (Object, error)
	Close()
}
