package fsm

import (
	"strconv"
	"strings"
)

// Cluster settings that limit concurrency. The proposer must check that their values are positive
// integers.
const (
	SettingMaxJobs  = "max-master-num" // maximum number of concurrent jobs
	SettingMaxTasks = "max-worker-num" // maximum number of concurrent tasks per node
)

// SettingTaskStall names the setting for how long a task may go without progress before it is
// revoked. Its value is a Go duration string.
const SettingTaskStall = "task_stall"

// SettingArchivedEvery names the setting for the initial interval between checks for archived
// objects that are being restored. Its value is a Go duration string.
const SettingArchivedEvery = "archived_every"

// SettingStalled names the setting for how long a job may be in trouble before its condition changes.
const SettingStalled = "notify.stalled"

// SettingMaxLevel names the setting that caps the cluster's feature level.
const SettingMaxLevel = "max_level"

// Limit returns the value of a numeric setting. It returns 0, meaning no limit, if the setting is
// unset or invalid.
func (s *State) Limit(setting string) int {
	n, err := strconv.Atoi(s.settings[setting])
	if err != nil || n < 0 {
		return 0
	}
	return n
}

func (s *State) setSettings(c SetSettings) error {
	if len(c.Settings) == 0 {
		return invalid("no settings given")
	}
	changed := cloneMap(s.settings)
	for name, value := range c.Settings {
		if !validSetting(name) || len(value) > maxValue {
			return invalid("setting %q has an invalid name, or its value is too long (length %d)", truncate(name), len(value))
		}
		if key := keyOfSetting(value); key != "" && s.keys.IsRetired(key) {
			return ErrKeyRetired
		}
		if value == "" {
			delete(changed, name)
		} else {
			changed[name] = strings.ToValidUTF8(value, "\uFFFD")
		}
	}
	if len(changed) > maxSettings {
		return invalid("too many settings: the maximum is %d", maxSettings)
	}
	s.settings = changed
	return nil
}

// validSetting reports whether name consists of 1 to 64 ASCII letters, digits, dots, underscores
// and hyphens.
func validSetting(name string) bool { return len(name) <= maxSetting && validJobID(name) }

func (s *State) setNode(c SetNode) error {
	if !validJobID(c.Node) {
		return invalid("malformed node name (length %d)", len(c.Node))
	}
	if s.draining[c.Node] == c.Draining {
		return nil
	}
	changed := cloneMap(s.draining)
	delete(changed, c.Node)
	if c.Draining {
		if len(changed) >= maxNodes {
			return invalid("too many draining nodes: the maximum is %d", maxNodes)
		}
		changed[c.Node] = true
	}
	s.draining = changed
	return nil
}

func (s *State) setClusterID(c SetClusterID) error {
	if !isHexID(c.ID, clusterIDSize) {
		return invalid("malformed cluster ID (length %d)", len(c.ID))
	}
	switch s.clusterID {
	case c.ID:
		return nil
	case "":
		s.clusterID = c.ID
		return nil
	}
	return ErrOtherID
}
