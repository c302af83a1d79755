//go:build integration

package operators

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// This file has the steps of operators.

// The S3 server accepts any credentials.
const accessKey, secretKey = "operator", "not-a-secret"

// initialOptions holds the options that a new job may have, each with its probability in percent.
var initialOptions = []struct {
	key, value string
	percent    int
}{
	{"delete.mode", conf.DeletePlan, 25},
	{"delete.mode", conf.DeleteApply, 35},
	{"update", "true", 12},
	{"compare", "missing", 10},
	{"filter.exclude", "*.log", 20},
	{"filter.include", "sub/**", 8},
	{"task.objects", "1", 25}, // An interrupted pass keeps some of its results.
}

// jobIn returns the job in a slot, after adding one if necessary. It returns nil if that fails.
func (s *sequence) jobIn(slot int) *job {
	if j := s.slots[slot]; j == nil || j.removed {
		s.slots[slot] = s.add()
	}
	if s.lost {
		return nil
	}
	return s.slots[slot]
}

func (s *sequence) add() *job {
	c := &config{options: conf.Fields{"id": s.nextID("job")}, began: time.Now()}
	s.drawSource(c)
	s.drawDestination(c, 10)
	for _, o := range initialOptions {
		if s.chance(o.percent) {
			c.set(o.key, o.value)
		}
	}
	if s.chance(70) && s.watching {
		c.set("watch", "true")
	}
	nonce := make([]byte, 16)
	rand.Read(nonce) // rand.Read never returns an error
	if !s.request(fmt.Sprintf("add %s: %v", c.options["id"], c), func(ctx context.Context) error {
		_, err := s.node.api.Submit(ctx, s.jobFile(c), nonce)
		return err
	}) {
		return nil
	}
	return s.register(&job{id: c.options["id"]}, c)
}

func (s *sequence) nextID(kind string) string {
	return fmt.Sprintf("%s-%s%d", s.name, kind, len(s.jobs))
}

// register adds a new job to the model.
func (s *sequence) register(j *job, c *config) *job {
	j.config, j.added, c.job = c, c.began, j
	s.jobs, s.configs = append(s.jobs, j), append(s.configs, c)
	return j
}

func (s *sequence) drawSource(c *config) {
	c.source = s.sources[0]
	if s.chance(25) {
		c.source = s.sources[1]
	}
	c.set("source.url", string(c.source.dir)+"/")
}

// drawDestination draws a location and one of its spellings. The location is in the second volume
// with the given probability in percent, unless it is spelled with the remote.
func (s *sequence) drawDestination(c *config, elsewhere int) {
	at := location{volume: s.volumes[0]}
	if s.chance(elsewhere) {
		at.volume = s.volumes[1]
	}
	if s.chance(20) {
		at.prefix = prefixes[1]
	}
	var url string
	switch usual := s.chance(70); {
	case s.remote != nil && usual:
		url, at.volume = s.name+":"+s.name+"/"+at.prefix, s.remote
	case s.remote != nil:
		url = fmt.Sprintf("s3://%s/%s?endpoint=%s&region=us-east-1&path_style=true", s.name, at.prefix, at.volume.endpoint)
	case usual:
		url = s.dir + "/" + at.String()
	default:
		url = s.dir + "/" + at.volume.name + "-link/" + at.prefix
	}
	c.destination = at
	c.set("destination.url", url)
}

func (s *sequence) usesRemote(c *config) bool {
	return strings.HasPrefix(c.options["destination.url"], s.name+":")
}

func (s *sequence) jobFile(c *config) []byte {
	fields := maps.Clone(c.options)
	if strings.HasPrefix(fields["destination.url"], "s3:") {
		fields["destination.access_key"], fields["destination.secret_key"] = accessKey, secretKey
	}
	text, err := json.Marshal(fields.Document())
	must(s.t, err)
	return text
}

func (s *sequence) editAnyKey(j *job) {
	key := pick(s, editableKeys)
	if s.chance(50) {
		key = pick(s, decisiveKeys)
	}
	value := pick(s, valuesOf(key))
	if s.chance(70) && j.config.has(key) {
		value = ""
	}
	s.edit(j, key, value)
}

// edit sets a key, and draws the value itself for a location. If the job's state does not allow the
// edit, it pauses or restarts the job first.
func (s *sequence) edit(j *job, key, value string) {
	c := j.config.clone()
	switch key {
	case "source.url":
		s.drawSource(c)
	case "destination.url":
		s.drawDestination(c, 60)
	default:
		c.set(key, value)
	}
	if !s.replaceConfig(j, c, key) {
		return
	}
	if conf.IsIdentity(key) && s.redo(j, true) || s.pause(j) {
		s.replaceConfig(j, c, key)
		s.checkVerdicts(j, s.status(j, nil))
		if s.chance(90) {
			s.command("continue", j, s.node.api.Continue)
		}
	}
}

// replaceConfig sends an edit of one key, and reports whether the job's state prevented it.
func (s *sequence) replaceConfig(j *job, c *config, key string) (wrongState bool) {
	var edited *client.Edited
	j.idleSince = time.Time{}
	if !s.request(fmt.Sprintf("edit %s of %s: %v", key, j.id, c), func(ctx context.Context) (err error) {
		edited, err = s.node.api.Edit(ctx, j.id, "*", s.jobFile(c))
		p, ok := errors.AsType[*client.Problem](err)
		wrongState = ok && p.Code() == client.CodeJobState
		return err
	}) {
		return wrongState
	}
	// A job keeps its server when the remote is repointed, until an edit resolves the name again.
	if !slices.Contains(edited.Changed, "destination.url") {
		c.destination = j.config.destination
	} else if s.usesRemote(c) {
		c.destination.volume = s.remote
	}
	s.total.count("edited: " + key)
	if c.destination != j.config.destination {
		j.moved = c.began
	}
	j.config.retire()
	j.config, s.configs = c, append(s.configs, c)
	if slices.ContainsFunc(edited.Changed, conf.IsIdentity) {
		j.ran = time.Time{}
	}
	return false
}

// retire notes that the job has just stopped having this config.
func (c *config) retire() {
	c.replaced = time.Now()
	c.expires = c.replaced.Add(maxDelay)
}

func (s *sequence) pause(j *job) bool {
	return s.command("pause", j, func(ctx context.Context, id string) (*client.Job, error) {
		return s.node.api.Pause(ctx, id, "")
	})
}

func (s *sequence) redo(j *job, paused bool) bool {
	if !s.command("redo", j, func(ctx context.Context, id string) (*client.Job, error) {
		return s.node.api.Redo(ctx, id, paused)
	}) {
		return false
	}
	// The job forgets its passes, and with them the objects that it has copied.
	j.ran = time.Time{}
	if p := s.protectionOf(j); p != nil {
		p.copied = nil
	}
	return true
}

func (s *sequence) cancel(j *job) {
	s.pause(j)
	s.command("cancel", j, func(ctx context.Context, id string) (*client.Job, error) {
		return s.node.api.Cancel(ctx, id, "")
	})
}

func (s *sequence) remove(j *job) {
	s.pause(j)
	j.removed = s.request("remove "+j.id, func(ctx context.Context) error {
		_, err := s.node.api.Remove(ctx, j.id)
		return err
	})
	if j.removed {
		j.config.retire()
	}
}

// begin starts a pass, and returns while it is running if the destination is slow.
func (s *sequence) begin(j *job) {
	if !s.command("run", j, s.node.api.Run) {
		return
	}
	status := s.status(j, nil)
	if status != nil && status.State != fsm.Running {
		s.status(j, status)
	}
	time.Sleep(2 * writeDelay)
}

// runOthers starts a pass of every other job, including the repairs of removed jobs.
func (s *sequence) runOthers(j *job) {
	var started []*job
	for _, other := range s.jobs {
		if other != j && !other.removed && s.command("run", other, s.node.api.Run) {
			started = append(started, other)
		}
	}
	for _, other := range started {
		s.look(other)
	}
}

func (s *sequence) remoteTo(v *volume) client.RemoteDefinition {
	return client.RemoteDefinition{
		Name: s.name, Provider: "s3", Endpoint: v.endpoint, Region: "us-east-1",
		Options: map[string]string{"path_style": "true"}, AccessKey: accessKey, SecretKey: secretKey,
	}
}

// repoint points the remote at the other server.
func (s *sequence) repoint(*job) {
	if s.remote == nil {
		return
	}
	other := s.volumes[1-slices.Index(s.volumes[:], s.remote)]
	if s.request("repoint the remote to "+other.name, func(ctx context.Context) error {
		_, err := s.node.api.EditRemote(ctx, "*", s.remoteTo(other))
		return err
	}) {
		s.remote = other
	}
}

func (s *sequence) verify(j *job) {
	wanted := client.DerivedJob{ID: s.nextID("check"), Verify: pick(s, conf.Words("verify"))}
	if check := s.derive(j, wanted); check != nil {
		check.config.set("type", fsm.TypeVerify)
		check.config.set("verify", wanted.Verify)
		j.lastCheck = check
		s.look(check)
		if s.chance(50) {
			s.watchStatus(check)
		}
	}
}

func (s *sequence) repair(j *job) {
	if j.lastCheck == nil {
		return
	}
	if repair := s.derive(j, client.DerivedJob{ID: s.nextID("repair"), Repair: j.lastCheck.id}); repair != nil {
		repair.repair = true
		s.await(repair, patience)
	}
}

// derive adds a job with the options and locations of base. It returns nil if that is rejected.
func (s *sequence) derive(base *job, wanted client.DerivedJob) *job {
	c := base.config.clone()
	if !s.request(fmt.Sprintf("derive %+v from %s", wanted, base.id), func(ctx context.Context) error {
		_, err := s.node.api.Derive(ctx, base.id, wanted)
		return err
	}) {
		return nil
	}
	return s.register(&job{id: wanted.ID, base: base}, c)
}

func (s *sequence) approve(j *job) {
	list, err := s.node.api.Deletions(context.Background(), j.id, 0)
	if err != nil || list.Total == 0 {
		return
	}
	if s.command("approve", j, func(ctx context.Context, id string) (*client.Job, error) {
		return s.node.api.ApproveDeletions(ctx, id, list.Review)
	}) {
		for _, d := range list.Objects {
			j.approved = append(j.approved, d.Exact())
		}
	}
}

func (s *sequence) kill(*job) {
	killed, err := s.node.restart()
	must(s.t, err)
	if killed {
		s.log("the node was killed and restarted")
		s.total.count("kills")
	}
}

// look waits for a job, and checks its verdicts.
func (s *sequence) look(j *job) { s.checkVerdicts(j, s.await(j, patience)) }

// checkVerdicts checks a job's status, and that of its latest verification.
func (s *sequence) checkVerdicts(j *job, status *client.Job) {
	s.checkStatus(j, status)
	if j.lastCheck != nil {
		s.checkStatus(j.lastCheck, s.status(j.lastCheck, nil))
	}
}

// ctl runs a command for a job. It returns the job's status if the exit code is 0, and otherwise nil.
func (s *sequence) ctl(j *job, limit time.Duration, args ...string) *client.Job {
	asked := time.Now()
	status, err := s.node.ctl(limit, args...)
	if errors.Is(err, errNoStatus) {
		s.t.Fatalf("ctl %v: %v", args, err)
	}
	if err != nil {
		s.log("ctl %s: %v", strings.Join(args, " "), err)
		return nil
	}
	s.log("ctl %s: exit code 0, %s", strings.Join(args, " "), describe(status))
	s.learn(j, status, asked)
	return status
}

// watchStatus runs status --watch, unless the job follows changes and the command would never end.
func (s *sequence) watchStatus(j *job) {
	if status := s.status(j, nil); status == nil || status.Watching() {
		return
	}
	if status := s.ctl(j, patience, "status", "--watch", j.id); status != nil {
		s.checkExitCode(j, status)
	}
}
