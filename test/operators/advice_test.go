//go:build integration

package operators

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// maxRemedies is the number of remedies within which a migration must finish.
const maxRemedies = 3

var (
	advisedCommand = regexp.MustCompile(`run this command:\n  brigade (.*)`)
	advisedRepeat  = regexp.MustCompile(`run (the same|this) command again`)
)

// remedy is the advice that a failed command has printed.
type remedy struct {
	commands [][]string
	keys     conf.Fields // all keys that the commands set
	releases bool
}

// parseRemedy returns the last advice in the output of a command, which may be to repeat that command. The
// result has no commands if there is no advice.
func parseRemedy(o outcome, last []string) remedy {
	r := remedy{keys: conf.Fields{}}
	text := o.text[max(0, strings.LastIndex(o.text, ", run this command:")):]
	for _, match := range advisedCommand.FindAllStringSubmatch(text, -1) {
		args := strings.Fields(strings.ReplaceAll(match[1], "'", "")) // No argument has a space.
		r.commands = append(r.commands, args)
		r.releases = r.releases || slices.Contains(args, "release") || slices.Contains(args, "--release")
		for i, arg := range args {
			if key, value, ok := strings.Cut(arg, "="); ok && args[i-1] == "--set" {
				r.keys[key] = value
			}
		}
	}
	if r.commands == nil && advisedRepeat.MatchString(text) {
		r.commands = [][]string{last}
	}
	return r
}

// advisesRelease reports whether a command takes objects for those of applications.
func advisesRelease(o outcome) bool { return strings.Contains(o.text, "applications may have written") }

// final makes one attempt to finish, and returns its command too.
func (m *world) final(k *task) (outcome, []string) {
	args := m.host.prepare(k)
	return m.observe(k, true, func() outcome { return m.host.command(args) }), args
}

// finish makes an attempt to finish, and follows the advice until it is safe to switch. It returns false if
// it stops because the only way on would lose objects.
func (m *world) finish(k *task) bool {
	m.awaitQuiet(k.to)
	o, last := m.final(k)
	commands := 0
	for remedies := 0; o.code != exitcode.OK; remedies++ {
		r := parseRemedy(o, last)
		if reason := m.declines(k, r, o); reason != "" {
			m.log("the operator stops: %s", reason)
			m.total.count("advice declined: " + reason)
			return false
		}
		switch {
		case r.commands == nil:
			m.failAfter(o, "no advice", "%v", k)
		case len(r.commands) > 1 && !m.host.traits().splitsRemedy:
			m.failAfter(o, "remedy of several commands", "%v", r.commands)
		case remedies == maxRemedies:
			m.failAfter(o, "advice does not finish the migration", "%v", k)
		}
		o, last = m.follow(k, r), r.commands[len(r.commands)-1]
		commands += len(r.commands)
	}
	m.total.count(fmt.Sprintf("finished: %s, after %d advised commands", m.host.traits().name, commands))
	return true
}

// declines returns why an operator who knows what the applications use does not follow a remedy, or "".
func (m *world) declines(k *task, r remedy, o outcome) string {
	next := *k
	next.advised = maps.Clone(k.advised)
	maps.Copy(next.advised, r.keys)
	collides := func(path string) bool {
		c, source := k.to.cells[path], k.from.cells[path].content
		return c.moved && source != "" && source != c.content
	}
	unrecorded := func(path string) bool { return m.live[path] == k.to && k.to.cells[path].retired == nil }
	switch {
	case slices.ContainsFunc(k.scope(), collides) && o.code == exitcode.Failed:
		return "the source has another object with the key of a moved one"
	case slices.ContainsFunc(next.scope(), unrecorded):
		return "applications use the destination, and there is no record"
	case r.releases && m.inUse(next.reach(), k.to) > 0:
		m.checkReleaseIsNeeded(&next, o)
		return "applications use what the release gives up"
	}
	return ""
}

// checkReleaseIsNeeded fails if a remedy gives up an earlier wave, although the job could leave that out and
// finish the rest. A job for all buckets can leave out only whole buckets.
func (m *world) checkReleaseIsNeeded(k *task, o outcome) {
	switched := func(path string) bool { return k.to.cells[path].retired != nil }
	open := func(path string) bool { return !switched(path) }
	for _, path := range k.reach() {
		inBucket := m.layout == allBuckets && k.from.buckets != nil && len(k.prefix) <= len(areaOf(path))
		if m.live[path] == k.to && (open(path) || inBucket && slices.ContainsFunc(pathsUnder(areaOf(path)), open)) {
			return
		}
	}
	if slices.ContainsFunc(k.scope(), open) {
		m.failAfter(o, "rule 3: the advice releases an earlier wave", "%v", k)
	}
}

// follow runs the commands of a remedy, and returns the outcome of the last.
func (m *world) follow(k *task, r remedy) (o outcome) {
	for key, value := range r.keys {
		if k.advised[key] != value && k.typed[key] == "" && key != "retries" && key != "buckets.all" && key != "buckets.include" {
			m.total.count("advised: " + key)
		}
	}
	maps.Copy(k.advised, r.keys)
	if r.releases {
		m.noteRelease(k)
	}
	if slices.Contains(r.commands[0], "--release") {
		k.advised["migration.keep_newer"] = "false"
	}
	return m.observe(k, true, func() outcome {
		for i, args := range r.commands {
			o = m.host.command(args)
			if o.code != exitcode.OK && i < len(r.commands)-1 {
				m.failAfter(o, "advised command fails", "%v", args)
			}
			if args[1] == "rm" {
				m.total.count("advised: ctl rm")
				maps.DeleteFunc(m.tasks, func(_ string, other *task) bool { return other.id == args[2] })
			}
		}
		return o
	})
}
