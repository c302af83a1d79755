package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// migrator drives the scenario migration. Its jobs copy from the remote old to the remote new. All
// but one of them copy the bucket photos to the prefix copies/ID.
type migrator struct {
	*set
	ctx      context.Context
	node     *released.Node
	api      *client.Client
	old, new *account.Client
}

// migration records a node that uses remotes, with a watching job at each stage of a cutover, a job
// that copied all buckets and versions, and an approved deletion list and a repair that are both
// unfinished. It also saves a snapshot, a signed report and the user's own remotes.
func migration(s *set) error {
	m := &migrator{set: s, ctx: context.Background()}
	for name, to := range map[string]**account.Client{"old": &m.old, "new": &m.new} {
		server, err := s.store.StartServer(s.dir, name)
		if err != nil {
			return err
		}
		defer server.Stop()
		*to = account.New(server)
	}
	s.program.Env = append(s.program.Env, "XDG_CONFIG_HOME="+filepath.Join(s.dir, "config"))
	var err error
	if m.node, err = s.program.Alone(filepath.Join(s.dir, "node")); err != nil {
		return err
	}
	defer m.node.Kill()
	if m.api, err = m.node.Client(); err != nil {
		return err
	}
	defer m.api.Close()
	for _, step := range []func() error{
		m.fillServers, m.addRemotes, m.copyServer, m.planDeletions, m.findDamage, m.startWatches, m.interrupt, m.save,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	s.states = [][]string{{"node"}}
	return stopAll(m.node)
}

// put writes objects whose content is their key.
func (m *migrator) put(c *account.Client, bucket string, keys ...string) (err error) {
	for _, key := range keys {
		_, putErr := c.Put(m.ctx, bucket, key, account.Object{Data: []byte(key)})
		err = errors.Join(err, putErr)
	}
	return err
}

func (m *migrator) fillServers() error {
	histories := account.Plan{Seed: 1, Buckets: 2, Versions: 16, Kinds: []account.Kind{account.Enabled}, NoNull: true}
	return errors.Join(
		m.old.Fill(m.ctx, histories),
		m.old.CreateBucket(m.ctx, "photos", account.Unversioned), m.put(m.old, "photos", "a", "b", "c"),
		m.new.CreateBucket(m.ctx, "copies", account.Unversioned), m.put(m.new, "copies", "pruned/approved"),
	)
}

// addRemotes defines both remotes in the cluster and for the user.
func (m *migrator) addRemotes() error {
	for _, name := range []string{"old", "new"} {
		for _, prefix := range [][]string{{"remote"}, {"ctl", "--data", m.node.Data, "remote"}} {
			cmd := m.program.Command(m.ctx, append(prefix, "add", name, "--endpoint", "http://"+released.ServerHost(name),
				"--region", "us-east-1", "--option", "path_style=true", "--access-key", released.ServerAccessKey, "--secret-key", "-")...)
			cmd.Stdin = strings.NewReader(released.ServerSecretKey + "\n")
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("add remote %s: %w: %s", name, err, out)
			}
		}
	}
	return m.settings(m.node)
}

func (m *migrator) copyServer() error {
	if _, err := m.node.Ctl(0, "add", "old:", "new:", "--id", "server", "--all-buckets", "--versions", "all", "--yes"); err != nil {
		return err
	}
	return m.node.Reaches("server", "succeeded")
}

// copyPhotos submits a job, and waits for the end of its first pass.
func (m *migrator) copyPhotos(id string, more ...string) error {
	args := append([]string{"add", "old:photos/", "new:copies/" + id + "/", "--id", id, "--yes"}, more...)
	if _, err := m.node.Ctl(0, args...); err != nil {
		return err
	}
	return m.await(id, "has finished a pass", func(j *client.Job) bool {
		return j.Watch == nil && j.State == "succeeded" || j.Watch != nil && j.Watch.InSync
	})
}

func (m *migrator) await(id, what string, holds func(*client.Job) bool) error {
	return released.Eventually(id+" "+what, func() bool {
		j, err := m.api.Job(m.ctx, id)
		return err == nil && holds(j)
	})
}

// planDeletions repeats a pass until it lists the extra object, which is spared while it is new.
func (m *migrator) planDeletions() error {
	if err := m.copyPhotos("pruned", "--set", "delete.mode=plan"); err != nil {
		return err
	}
	return m.await("pruned", "plans a deletion", func(j *client.Job) bool {
		if j.State != "succeeded" {
			return false
		}
		if list, err := m.api.Deletions(m.ctx, "pruned", 0); err == nil && list.Total == 1 {
			return true
		}
		_, _ = m.api.Run(m.ctx, "pruned") // A rejected request is repeated.
		return false
	})
}

func (m *migrator) findDamage() error {
	if err := errors.Join(m.copyPhotos("damaged"), m.new.Delete(m.ctx, "copies", "damaged/b", "")); err != nil {
		return err
	}
	if _, err := m.api.Derive(m.ctx, "damaged", client.DerivedJob{ID: "check", Verify: "checksum"}); err != nil {
		return err
	}
	return m.node.Reaches("check", "failed")
}

// startWatches starts a job for each stage of a cutover, and completes the stages that end by
// themselves.
func (m *migrator) startWatches() error {
	for _, id := range []string{"following", "draining", "strict", "ready", "comparing", "done"} {
		if err := m.copyPhotos(id, "--set", "watch.source=webhook"); err != nil {
			return err
		}
	}
	for _, step := range [][2]string{{"ready", "stopped"}, {"comparing", "stopped"}, {"done", "stopped"}, {"done", "switched"}} {
		if _, err := m.node.Ctl(0, "cutover", step[0], "--step", step[1], "-o", filepath.Join(m.dir, step[0]+".csv")); err != nil {
			return err
		}
	}
	return nil
}

// interrupt starts the operations that stay unfinished, because the destination does not respond to
// their requests.
func (m *migrator) interrupt() error {
	held := []string{"strict", "comparing", "draining", "pruned", "damaged"}
	m.store.Meet(func(q s3op.Request) released.Trouble {
		return released.Trouble{Held: slices.ContainsFunc(held, func(id string) bool { return to(q, q.Op, id) })}
	})
	if err := errors.Join(m.step("strict", "stopped", true), m.awaitStage("strict", client.CutoverComparing)); err != nil {
		return err
	}
	keys := filepath.Join(m.release.work, "changed.txt")
	if err := errors.Join(m.put(m.old, "photos", "late"), os.WriteFile(keys, []byte("late\n"), 0o600)); err != nil {
		return err
	}
	list, err := m.api.Deletions(m.ctx, "pruned", 0)
	if err != nil {
		return err
	}
	_, changeErr := m.node.Ctl(0, "changes", "draining", keys)
	_, approveErr := m.api.ApproveDeletions(m.ctx, "pruned", list.Review)
	_, repairErr := m.api.Derive(m.ctx, "damaged", client.DerivedJob{ID: "repair", Repair: "check"})
	return errors.Join(changeErr, approveErr, repairErr,
		m.step("draining", "stopped", false), m.step("comparing", "switched", false),
		m.put(m.new, "copies", "pruned/unreviewed"))
}

func (m *migrator) step(id, step string, strict bool) error {
	_, err := m.api.Cutover(m.ctx, id, client.CutoverStep{Step: step, Strict: strict})
	return err
}

func (m *migrator) awaitStage(id, stage string) error {
	return m.await(id, "is "+stage, func(j *client.Job) bool { return j.Watch.Stage() == stage })
}

func (m *migrator) save() error {
	_, err := m.node.Ctl(0, "snapshot", "save", filepath.Join(m.dir, "cluster.snap"))
	return errors.Join(err, m.keepAll(m.node, "server", "damaged", "check"), m.keep(m.node, "remotes", "remote", "list"))
}
