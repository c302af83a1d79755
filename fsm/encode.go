package fsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// Encode is like EncodeAt with level 0, which every version can read.
func Encode(c Command) ([]byte, error) { return EncodeAt(0, c) }

// EncodeAt encodes a command as a log entry: a format byte, a type byte and JSON.
//
// It returns ErrLevel if the command uses a feature above the given level, because some nodes might
// not support it. It returns ErrTooLarge if the entry exceeds EntryLimit, or if an AdvanceTask
// exceeds MaxAdvance (MaxScanAdvance if it has cuts or names of directories).
func EncodeAt(level int, c Command) ([]byte, error) {
	// Check the spec first, so that the error names the job key that the user wrote.
	if err := cmp.Or(checkSpecLevel(level, c), checkCommandLevel(level, c)); err != nil {
		return nil, fmt.Errorf("encode %T: %w", c, err)
	}
	return encode(c)
}

func encode(c Command) ([]byte, error) {
	switch c := c.(type) {
	case Batch:
		return encodeBatch(c)
	case Recorded:
		return encodeRecorded(c)
	case Once:
		return encodeOnce(c)
	case RaiseLevel:
		if err := checkKnownLevel(c.Level); err != nil {
			return nil, fmt.Errorf("encode %T: %w", c, err)
		}
	}
	body, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode %T: %w", c, err)
	}
	entry := append([]byte{FormatVersion, byte(c.Type())}, body...)
	if limit := sizeLimit(c); len(entry) > limit {
		return nil, fmt.Errorf("encode %T: %w: %d bytes, the maximum is %d", c, ErrTooLarge, len(entry), limit)
	}
	return entry, nil
}

// EntryLimit returns the maximum size of a log entry that holds only c, in bytes.
func EntryLimit(c Command) int {
	var spec Spec
	if text := specIn(c); text != nil && json.Unmarshal(text, &spec) == nil && len(spec.Filter.Packed) > 0 {
		return MaxPackedEntry
	}
	return MaxEntry
}

func sizeLimit(c Command) int {
	if p, ok := c.(*AdvanceTask); ok {
		c = *p
	}
	a, ok := c.(AdvanceTask)
	switch {
	case !ok:
		return EntryLimit(c)
	case len(a.Cuts) > 0, len(a.ExcludedCopies) > 0, a.SourceDirs != nil, len(a.GoneDirs) > 0:
		return MaxScanAdvance
	default:
		return MaxAdvance
	}
}

func encodeBatch(b Batch) ([]byte, error) {
	parts := make([][]byte, len(b.Commands))
	for i, c := range b.Commands {
		part, err := encode(c)
		if err != nil {
			return nil, fmt.Errorf("encode batch: %w", err)
		}
		parts[i] = part
	}
	return JoinBatch(parts)
}

// JoinBatch builds a Batch entry from commands returned by Encode. It adds at most three bytes of
// overhead per command. Batches cannot be nested.
func JoinBatch(encoded [][]byte) ([]byte, error) {
	entry := []byte{FormatVersion, byte(TypeBatch)}
	for _, part := range encoded {
		if len(part) < 2 || Type(part[1]) == TypeBatch {
			return nil, fmt.Errorf("join batch: %w: not a single command", ErrInvalid)
		}
		entry = binary.AppendUvarint(entry, uint64(len(part)))
		entry = append(entry, part...)
	}
	if len(entry) > MaxEntry {
		return nil, fmt.Errorf("join batch: %w: %d bytes, the maximum is %d", ErrTooLarge, len(entry), MaxEntry)
	}
	return entry, nil
}

// Decode is the inverse of Encode. It rejects unknown types and fields, because a node must stop
// rather than apply an entry that it does not fully understand.
func Decode(entry []byte) (Command, error) {
	if len(entry) < 2 {
		return nil, fmt.Errorf("decode command: %w: entry is too short (length %d)", ErrUnknownFormat, len(entry))
	}
	if entry[0] != FormatVersion {
		return nil, fmt.Errorf("decode command: %w: version %d, but this binary supports version %d", ErrUnknownFormat, entry[0], FormatVersion)
	}
	t, body := Type(entry[1]), entry[2:]
	switch t {
	case TypeBatch:
		return decodeBatch(body)
	case TypeRecorded:
		return decodeRecorded(body)
	case TypeOnce:
		return decodeOnce(body)
	}
	kind, ok := commands[t]
	if !ok {
		return nil, fmt.Errorf("decode command: %w: type %d", ErrUnknownFormat, t)
	}
	return kind.decode(body)
}

func decodeBatch(rest []byte) (Command, error) {
	var b Batch
	for len(rest) > 0 {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return nil, fmt.Errorf("decode batch: %w: invalid length prefix", ErrUnknownFormat)
		}
		part := rest[n : n+int(size)]
		rest = rest[n+int(size):]
		c, err := Decode(part)
		if err != nil {
			return nil, fmt.Errorf("decode batch: %w", err)
		}
		if c.Type() == TypeBatch {
			return nil, fmt.Errorf("decode batch: %w: batches cannot be nested", ErrUnknownFormat)
		}
		b.Commands = append(b.Commands, c)
	}
	return b, nil
}

// decodeRaiseLevel rejects a level that this version does not support, because other nodes will
// apply later entries with rules that this version does not have.
func decodeRaiseLevel(body []byte) (Command, error) {
	c, err := decodeAs[RaiseLevel](body)
	if err != nil {
		return nil, err
	}
	if err := checkKnownLevel(c.(RaiseLevel).Level); err != nil {
		return nil, err
	}
	return c, nil
}

func decodeAs[C Command](body []byte) (Command, error) {
	var c C
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&c); err != nil {
		return nil, fmt.Errorf("decode %T: %w", c, err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("decode %T: %w: trailing data after the command", c, ErrUnknownFormat)
	}
	return c, nil
}

// encodeRecorded appends the encoded command directly after the event. Embedding it in the JSON as
// base64 would make it a third larger.
func encodeRecorded(r Recorded) ([]byte, error) {
	entry, err := frame(TypeRecorded, r.Event)
	if err != nil {
		return nil, err
	}
	if r.Command != nil {
		if !recordable(r.Command.Type()) {
			return nil, fmt.Errorf("encode %T: %w: cannot wrap a %T", r, ErrInvalid, r.Command)
		}
		command, err := encode(r.Command)
		if err != nil {
			return nil, err
		}
		entry = append(entry, command...)
	}
	if limit := EntryLimit(r); len(entry) > limit {
		return nil, fmt.Errorf("encode %T: %w: %d bytes, the maximum is %d", r.Command, ErrTooLarge, len(entry), limit)
	}
	return entry, nil
}

// recordable reports whether a command of type t may be wrapped in Recorded. Commands that wrap
// other commands may not.
func recordable(t Type) bool { return t != TypeBatch && t != TypeRecorded && t != TypeOnce }

func decodeRecorded(rest []byte) (Command, error) {
	var r Recorded
	command, err := unframe(rest, &r.Event)
	if err != nil {
		return nil, fmt.Errorf("decode recorded command: %w", err)
	}
	if len(command) == 0 {
		return r, nil
	}
	c, err := Decode(command)
	if err != nil {
		return nil, fmt.Errorf("decode recorded command: %w", err)
	}
	if !recordable(c.Type()) {
		return nil, fmt.Errorf("decode recorded command: %w: unexpected inner command %T", ErrUnknownFormat, c)
	}
	r.Command = c
	return r, nil
}

func encodeOnce(o Once) ([]byte, error) {
	entry, err := frame(TypeOnce, o)
	if err != nil {
		return nil, err
	}
	recorded, err := encodeRecorded(o.Recorded)
	if err != nil {
		return nil, err
	}
	entry = append(entry, recorded...)
	if limit := EntryLimit(o); len(entry) > limit {
		return nil, fmt.Errorf("encode %T: %w: %d bytes, the maximum is %d", o.Recorded.Command, ErrTooLarge, len(entry), limit)
	}
	return entry, nil
}

func decodeOnce(rest []byte) (Command, error) {
	var o Once
	recorded, err := unframe(rest, &o)
	if err != nil {
		return nil, fmt.Errorf("decode idempotent command: %w", err)
	}
	c, err := Decode(recorded)
	if err != nil {
		return nil, fmt.Errorf("decode idempotent command: %w", err)
	}
	r, ok := c.(Recorded)
	if !ok {
		return nil, fmt.Errorf("decode idempotent command: %w: unexpected inner command %T", ErrUnknownFormat, c)
	}
	o.Recorded = r
	return o, nil
}

// frame returns the start of an entry: the format and type bytes, followed by the length-prefixed
// JSON of v. The caller appends the rest.
func frame(t Type, v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode %T: %w", v, err)
	}
	return append(binary.AppendUvarint([]byte{FormatVersion, byte(t)}, uint64(len(text))), text...), nil
}

// unframe decodes the length-prefixed JSON written by frame, and returns the remaining bytes.
func unframe(rest []byte, into any) ([]byte, error) {
	size, n := binary.Uvarint(rest)
	if n <= 0 || size > uint64(len(rest)-n) {
		return nil, fmt.Errorf("%w: invalid length prefix", ErrUnknownFormat)
	}
	dec := json.NewDecoder(bytes.NewReader(rest[n : n+int(size)]))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return nil, fmt.Errorf("decode %T: %w", into, err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("decode %T: %w: trailing data after the value", into, ErrUnknownFormat)
	}
	return rest[n+int(size):], nil
}
