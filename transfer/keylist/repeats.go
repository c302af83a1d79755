package keylist

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// repeatedLine replaces a line that repeats an earlier one, so that line numbers do not change.
const repeatedLine = "# (repeats an earlier line)"

// repeatMark is the mark of a line that repeats an earlier one.
const repeatMark = -1

// WithoutRepeats returns a temporary copy of the list in which each line that repeats an earlier
// one is a comment, and the number of such lines. Lines that have the same key but differ in
// anything else are kept, so Check still rejects them. Like Check, it uses temporary files instead
// of memory.
func (l *List) WithoutRepeats(ctx context.Context) (text Text, repeats int64, err error) {
	_, version, err := StatStored(ctx, l.Text)
	if err != nil {
		return nil, 0, err
	}
	marks, err := newLineMarks()
	if err != nil {
		return nil, 0, err
	}
	defer marks.close()
	repeats, err = l.markRepeats(ctx, version, marks)
	if err != nil {
		return nil, 0, err
	}
	text, err = l.Rewrite(ctx, version, func(_ int64, line string) (string, error) {
		mark, err := marks.next()
		if mark == repeatMark {
			return repeatedLine, nil
		}
		return line, err
	})
	return text, repeats, err
}

// Rewrite returns a temporary copy of a version of the list, in which each line is replaced by the
// result of change.
func (l *List) Rewrite(
	ctx context.Context, version string, change func(number int64, line string) (string, error),
) (Text, error) {
	return TempText(ctx, func(w io.Writer) error {
		return l.eachLine(ctx, version, func(number int64, line string) error {
			line, err := change(number, line)
			if err != nil {
				return err
			}
			_, err = io.WriteString(w, line+"\n")
			return err
		})
	})
}

// markRepeats writes a mark for each repeated line, and returns their number.
func (l *List) markRepeats(ctx context.Context, version string, marks *lineMarks) (repeats int64, err error) {
	finder, err := newDuplicateFinder("")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, finder.close()) }()
	err = l.eachLine(ctx, version, func(number int64, text string) error {
		line, ok, _ := l.Parse(text) // Check reports malformed lines.
		if !ok || line.Problem != "" {
			return nil
		}
		return finder.add(fmt.Sprintf("%s\t%d\t%x\t%s", line.Origin, line.Size, line.Digest, line.Key), number)
	})
	if err != nil {
		return 0, err
	}
	err = finder.find(func(line, _ int64) {
		repeats++
		marks.set(line, repeatMark)
	})
	return repeats, err
}

// eachLine calls visit for each line of the given version of the list.
func (l *List) eachLine(ctx context.Context, version string, visit func(number int64, line string) error) error {
	r, err := l.Text.Open(ctx, version, 0)
	if err != nil {
		return err
	}
	defer r.Close()
	lines := NewLineReader(r, 0)
	for number := int64(1); ctx.Err() == nil; number++ {
		line, err := lines.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, ErrLineTooLong):
			bad := &Error{}
			bad.add(number, "%v", err)
			return bad
		case err != nil:
			return readError(err)
		}
		if err := visit(number, line); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
