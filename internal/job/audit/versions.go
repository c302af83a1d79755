package audit

import (
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// LockText formats the lock of a version, or returns "" if l is nil. CSV reports contain this text
// and are verified by formatting it again, so it must not change.
func LockText(l *record.Lock) string {
	if l == nil {
		return ""
	}
	var parts []string
	if l.Mode != "" {
		parts = append(parts, l.Mode+" until "+l.Until.UTC().Format(time.RFC3339Nano))
	}
	if l.LegalHold {
		parts = append(parts, "legal hold")
	}
	return strings.Join(parts, ", ")
}
