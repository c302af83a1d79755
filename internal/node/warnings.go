package node

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	maxWarnings    = 10
	warningTTL     = time.Hour // how long a warning is kept after its latest occurrence
	maxWarningText = 400       // bytes of a warning's message, and of its details
)

// contactMessages are the beginnings of the warnings that a node cannot reach another. Every stop,
// start and key rotation causes some. They are not kept, because the list of nodes already shows
// whether a node or the leader is missing now.
var contactMessages = []string{
	"cannot reach the leader", "no known leader", "no other node has responded yet", "this node has not joined yet",
	"other nodes cannot reach this node",
}

// raftContactMessages are like contactMessages, but come from Raft, whose other warnings may concern
// the disk. They name no remedy, so they are not echoed either.
var raftContactMessages = []string{
	"failed to appendEntries to", "failed to heartbeat to", "failed to pipeline appendEntries",
	"failed to start pipeline replication to", "failed to make requestVote RPC", "failed to decode incoming command",
	"failed to flush response",
}

// recentWarnings holds the latest warnings and errors of a log. Records with the same message and job
// count as one warning. The zero value is empty, and it is safe for concurrent use.
type recentWarnings struct {
	// Echo receives each warning as it is logged. It may be nil, and must be set before the first use.
	Echo func(client.MachineWarning)

	mu     sync.Mutex
	recent []client.MachineWarning // newest first
}

// Recent returns the warnings of the last hour, newest first.
func (w *recentWarnings) Recent() []client.MachineWarning {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()
	return slices.Clone(w.recent)
}

// expire drops old warnings. The caller must hold mu.
func (w *recentWarnings) expire() {
	w.recent = slices.DeleteFunc(w.recent, func(old client.MachineWarning) bool {
		return time.Since(old.At) > warningTTL
	})
}

func (w *recentWarnings) add(warning client.MachineWarning) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()
	i := slices.IndexFunc(w.recent, func(old client.MachineWarning) bool {
		return old.Message == warning.Message && old.Job == warning.Job
	})
	if i >= 0 {
		warning.Count += w.recent[i].Count
		w.recent = slices.Delete(w.recent, i, i+1)
	}
	w.recent = slices.Insert(w.recent[:min(len(w.recent), maxWarnings-1)], 0, warning)
}

// Handler returns a handler that passes records to next, and adds warnings and errors to w even if
// next ignores their level. It applies replace to their attributes, as slog.HandlerOptions does.
func (w *recentWarnings) Handler(next slog.Handler, replace func([]string, slog.Attr) slog.Attr) slog.Handler {
	return &warningHandler{next: next, warnings: w, replace: replace}
}

type warningHandler struct {
	next     slog.Handler
	warnings *recentWarnings
	replace  func([]string, slog.Attr) slog.Attr
	attrs    []slog.Attr // from WithAttrs
}

// Enabled implements slog.Handler.
func (h *warningHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || h.next.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *warningHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &warningHandler{h.next.WithAttrs(attrs), h.warnings, h.replace, slices.Concat(h.attrs, attrs)}
}

// WithGroup implements slog.Handler. A warning's details do not show the group's name.
func (h *warningHandler) WithGroup(name string) slog.Handler {
	return &warningHandler{h.next.WithGroup(name), h.warnings, h.replace, h.attrs}
}

// Handle implements slog.Handler.
func (h *warningHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		h.record(r)
		if !h.next.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return h.next.Handle(ctx, r)
}

func (h *warningHandler) record(r slog.Record) {
	startsMessage := func(start string) bool { return strings.HasPrefix(r.Message, start) }
	if slices.ContainsFunc(raftContactMessages, startsMessage) {
		return
	}
	warning := h.warningOf(r)
	if isEntryInSnapshot(warning) {
		return
	}
	if h.warnings.Echo != nil {
		h.warnings.Echo(warning)
	}
	if !slices.ContainsFunc(contactMessages, startsMessage) {
		h.warnings.add(warning)
	}
}

// isEntryInSnapshot reports whether Raft complains that a follower needs an entry which the log no
// longer has, as after a restore. That is no fault, because Raft then sends a snapshot.
func isEntryInSnapshot(w client.MachineWarning) bool {
	return w.Message == "failed to get log" && strings.HasPrefix(w.Details, "error=log not found")
}

func (h *warningHandler) warningOf(r slog.Record) client.MachineWarning {
	w := client.MachineWarning{At: time.Now().UTC(), Count: 1, Message: cleanWarning(r.Message)}
	var causes, others []string
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		a.Value = a.Value.Resolve()
		switch a.Key {
		case "", "component", "stack", "task": // These help only in the full log.
		case "job":
			id := a.Value.String()
			w.Job, _, _ = strings.Cut(id, fsm.ChildSeparator)
			if id != w.Job && !strings.HasSuffix(id, fsm.FollowerID("")) {
				others = append(others, a.String()) // A child's ID names its bucket.
			}
		case "error", "reason": // The cause comes first, so that a long key does not displace it.
			causes = append(causes, a.String())
		default:
			if redact.IsSecretParameter(a.Key) {
				a.Value = slog.StringValue(redact.Hidden)
			} else if a.Value.Kind() == slog.KindTime {
				a.Value = slog.StringValue(a.Value.Time().UTC().Format(time.RFC3339))
			}
			others = append(others, h.replace(nil, a).String())
		}
	}
	w.Details = cleanWarning(strings.Join(append(causes, others...), " "))
	return w
}

// cleanWarning redacts text and then shortens it, because a secret may be unrecognizable once it is cut.
// Stores have already removed their own credentials from their errors.
func cleanWarning(text string) string {
	text = redact.New().HideText(store.RedactURLs(text))
	return clip.Fit(strings.ToValidUTF8(clip.OneLine(text), "?"), maxWarningText, "…")
}
