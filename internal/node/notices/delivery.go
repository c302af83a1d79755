package notices

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/notify"
)

// rerouteGrace is how long a delivery may continue after its route has changed. A working server
// finishes within it, so that its message is not sent twice.
const rerouteGrace = 3 * time.Second

// route is a hash of the settings that determine how messages reach a recipient.
type route [sha256.Size]byte

// routeOf returns the route to a recipient under the settings p.
func (s *Sender) routeOf(p *config, receiver string) route {
	prefix := "mail."
	if name, ok := strings.CutPrefix(receiver, client.WebhookReceiver); ok {
		prefix = settings.WebhookSetting(name, "")
	}
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		affectsOnlyContent := name == settings.MailTo || name == settings.MailLanguage
		if affectsOnlyContent || !strings.HasPrefix(name, prefix) {
			continue
		}
		value := p.values[name]
		if settings.IsSecret(name) {
			// A key rotation changes the sealed value, but not the route. The config reports errors.
			value, _ = settings.Open(s.sealer, name, value)
		}
		text = fmt.Appendf(text, "%s=%q\n", name, value)
	}
	return sha256.Sum256(text)
}

// deliver sends notifications under the current settings, and records the result. It gives up if
// the route changes, so that a silent server does not delay the one that replaces it.
func (s *Sender) deliver(ctx context.Context, receiver string, notices []notify.Notice) error {
	p := s.currentConfig()
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		s.awaitReroute(ctx, p, receiver)
		select {
		case <-time.After(rerouteGrace):
			cancel()
		case <-ctx.Done():
		}
	})
	err := s.send(ctx, p, receiver, notices)
	s.recordResult(p, receiver, err)
	return err
}

// awaitReroute returns when a recipient's route differs from that under p, or ctx is canceled.
func (s *Sender) awaitReroute(ctx context.Context, p *config, receiver string) {
	for {
		changed := s.machine.Changed()
		if now := s.currentConfig(); now != p && s.routeOf(now, receiver) != s.routeOf(p, receiver) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// deliveryProblem records a failed delivery.
type deliveryProblem struct {
	text    string
	at      time.Time
	route   route
	cluster bool // the recipient was one of the cluster's
}

// recordResult records the error of a delivery under the settings p, or clears it on success.
func (s *Sender) recordResult(p *config, receiver string, err error) {
	used := s.routeOf(p, receiver)
	if used != s.routeOf(s.currentConfig(), receiver) {
		return // The result says nothing about the current settings.
	}
	s.problemsMu.Lock()
	defer s.problemsMu.Unlock()
	if err == nil {
		delete(s.problems, receiver)
		return
	}
	if len(s.problems) >= maxProblems {
		// Most entries belong to jobs that no longer exist. Recipients that are still in use will
		// be added again.
		clear(s.problems)
	}
	s.problems[receiver] = deliveryProblem{display.OneLine(err.Error()), s.now(), used, p.isReceiver(receiver)}
}

// currentProblems returns the failures that the settings p have not made obsolete, by recipient.
func (s *Sender) currentProblems(p *config) map[string]deliveryProblem {
	s.problemsMu.Lock()
	problems := maps.Clone(s.problems)
	s.problemsMu.Unlock()
	maps.DeleteFunc(problems, func(receiver string, problem deliveryProblem) bool {
		removed := problem.cluster && !p.isReceiver(receiver)
		return removed || problem.route != s.routeOf(p, receiver)
	})
	return problems
}
