package fsm

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// MaxLevel is the highest feature level that this version supports. Each level consists of the
// commands, stored fields and Apply rules that one release added.
const MaxLevel = 8

// MinLevel is the feature level of the previous release. A node works only with peers that support
// it, and a leader raises the state to it before it does anything else. Apply supports every level,
// because the logs of all releases are replayed.
const MinLevel = 7

// fieldTag is the struct tag that marks a field added after level 0, as in `level:"1"`.
const fieldTag = "level"

// RaiseLevel enables the commands, fields and rules of a feature level. Every node in the cluster
// must support that level.
type RaiseLevel struct {
	Level int `json:"level"`
}

// Level returns the state's feature level. The rules of a level apply only to entries after the one
// that raised it, so earlier entries keep their meaning.
func (s *State) Level() int { return s.level }

// LevelAllowed returns the highest level that the max_level setting allows the leader to raise the
// state to.
func (s *State) LevelAllowed() int {
	if n, err := strconv.Atoi(s.settings[SettingMaxLevel]); err == nil {
		return n
	}
	return MaxLevel
}

// Level returns the state's current feature level, which never decreases.
func (m *Machine) Level() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.level
}

func (s *State) raiseLevel(c RaiseLevel) error {
	if c.Level < s.level || c.Level < 1 {
		return fmt.Errorf("%w: cannot change the level from %d to %d", ErrLevel, s.level, c.Level)
	}
	was := s.level
	s.level = c.Level
	if was < 5 && s.level >= 5 {
		s.upgradeDestinations()
	}
	if was < 6 && s.level >= 6 {
		s.noteLackingKeys()
		s.carry((*Carrier).NoteNames)
		s.noteRoutes()
	}
	return nil
}

// checkKnownLevel returns ErrNewerLevel if this version does not support the level.
func checkKnownLevel(level int) error {
	if level > MaxLevel {
		return fmt.Errorf("%w: the state is at feature level %d, but this version supports only levels up to %d", ErrNewerLevel, level, MaxLevel)
	}
	return nil
}

// LevelError reports a feature that requires a higher level than the state has. It wraps ErrLevel.
type LevelError struct {
	What       string // a command type, or the JSON path of a field
	Need, Have int
}

// Error implements error.
func (e *LevelError) Error() string {
	return fmt.Sprintf("%v: %s requires level %d, but the cluster is at level %d", ErrLevel, e.What, e.Need, e.Have)
}

// Unwrap returns ErrLevel.
func (*LevelError) Unwrap() error { return ErrLevel }

// checkCommandLevel rejects a command that uses a feature above the given level.
func checkCommandLevel(level int, c Command) error {
	if level >= MaxLevel {
		return nil // skip the reflection walk in the common case
	}
	if need, what := levelOfCommand(c); need > level {
		return &LevelError{what, need, level}
	}
	return nil
}

// checkSpecLevel rejects a job spec that uses keys above the given level, because older nodes would
// silently ignore them. Only the proposer checks this; Apply does not.
func checkSpecLevel(level int, c Command) error {
	text := specIn(c)
	if need, what := levelOfText[Spec](text); need > level {
		return &LevelError{what, need, level}
	}
	if need, what := levelOfVerify(text); need > level {
		return &LevelError{what, need, level}
	}
	// Older nodes would apply the default rule, which overwrites more.
	spec := new(Spec)
	if level < 3 && json.Unmarshal(text, spec) == nil && (spec.Compare == "aws" || spec.Compare == "rclone") {
		return &LevelError{"compare: " + spec.Compare, 3, level}
	}
	if level < 3 && spec.Preserve.MTime == "upload" { // Older nodes would give files the recorded time.
		return &LevelError{"preserve.mtime: upload", 3, level}
	}
	if level < 4 && readsSubdirs(text) { // Older nodes would drop the origin.
		return &LevelError{"buckets.all with a directory as the source", 4, level}
	}
	return nil
}

// specIn returns the job spec that a command carries, or nil.
func specIn(c Command) []byte {
	switch c := c.(type) {
	case SubmitJob:
		return c.Spec
	case EditJob:
		return c.Spec
	case SetJobLimits:
		return c.Spec
	case Recorded:
		return specIn(c.Command)
	case Once:
		return specIn(c.Recorded)
	}
	return nil
}

// levelOfVerify returns the level that introduced the spec's verify mode. Older nodes would mistake
// an unknown mode for another one.
func levelOfVerify(text []byte) (level int, what string) {
	var spec Spec
	if len(text) == 0 || json.Unmarshal(text, &spec) != nil || slices.Contains([]string{"", "none", "size", "checksum"}, spec.Verify) {
		return 0, ""
	}
	return 1, "verify: " + spec.Verify
}

// levelOfText is like levelOf, but takes a value of type T encoded as JSON.
func levelOfText[T any](text []byte) (level int, what string) {
	var v T
	if len(text) == 0 || !hasLevels(reflect.TypeFor[T]()) || json.Unmarshal(text, &v) != nil {
		return 0, "" // invalid JSON is reported by the code that uses the value
	}
	return levelOf(reflect.ValueOf(v))
}

func levelOfCommand(c Command) (level int, what string) {
	level, what = levelOf(reflect.ValueOf(c))
	// All fields of such a command have the command's level.
	if of := commands[c.Type()].level; of > 0 && of >= level {
		level, what = of, fmt.Sprintf("%T", c)
	}
	var inner []Command
	switch c := c.(type) {
	case Batch:
		inner = c.Commands
	case Recorded:
		inner = []Command{c.Command}
	case Once:
		inner = []Command{c.Recorded}
	}
	for _, c := range inner {
		if c == nil {
			continue
		}
		if of, name := levelOfCommand(c); of > level {
			level, what = of, name
		}
	}
	return level, what
}

// levelOf returns the highest level among the non-zero tagged fields in v, and the JSON path of
// that field.
func levelOf(v reflect.Value) (level int, what string) {
	if !v.IsValid() || !hasLevels(v.Type()) {
		return 0, ""
	}
	higher := func(v reflect.Value) {
		if of, name := levelOf(v); of > level {
			level, what = of, name
		}
	}
	switch v.Kind() {
	case reflect.Pointer:
		higher(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			higher(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			higher(v.MapIndex(key))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			field := v.Type().Field(i)
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if of := fieldLevel(field); of > level && !v.Field(i).IsZero() {
				level, what = of, key
			}
			if field.Anonymous { // Its fields are encoded as those of v.
				higher(v.Field(i))
			} else if of, name := levelOf(v.Field(i)); of > level {
				level, what = of, key+"."+name
			}
		}
	}
	return level, what
}

// fieldLevel returns the level in a field's tag, or 0 if it has none. A test ensures that the tags
// are numeric.
func fieldLevel(f reflect.StructField) (level int) {
	for _, digit := range f.Tag.Get(fieldTag) {
		level = 10*level + int(digit-'0')
	}
	return level
}

// hasLevelsCache records for each type whether it has any tagged fields. Most types have none, and
// cost only this lookup.
var hasLevelsCache sync.Map

func hasLevels(t reflect.Type) bool {
	if known, ok := hasLevelsCache.Load(t); ok {
		return known.(bool)
	}
	has := false
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		has = hasLevels(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			has = has || fieldLevel(t.Field(i)) > 0 || hasLevels(t.Field(i).Type)
		}
	}
	hasLevelsCache.Store(t, has)
	return has
}
