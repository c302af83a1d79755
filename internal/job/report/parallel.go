package report

import "runtime"

// batchText is the size in bytes of the records that one goroutine processes at a time.
const batchText = 128 << 10

// batches processes rows on all cores, in bounded memory. The results are used in the order of the rows,
// and only in the caller's goroutine.
type batches struct {
	// work processes one batch concurrently with others, and returns the function that uses the result.
	work func([]row) (use func() error)

	rows    []row
	text    []byte // holds the texts of rows
	pending []chan func() error
}

// add adds a copy of r. It may return the error of an earlier row.
func (b *batches) add(r row) error {
	if len(b.text)+len(r.text) > cap(b.text) {
		b.start()
		b.text = make([]byte, 0, max(batchText, len(r.text)))
	}
	b.text = append(b.text, r.text...)
	r.text = b.text[len(b.text)-len(r.text):]
	b.rows = append(b.rows, r)
	if len(b.rows) > 1 {
		return nil
	}
	return b.wait(2 * runtime.GOMAXPROCS(0))
}

// flush processes all rows that have been added.
func (b *batches) flush() error {
	b.start()
	return b.wait(0)
}

func (b *batches) start() {
	if len(b.rows) == 0 {
		return
	}
	rows, done := b.rows, make(chan func() error, 1)
	b.rows, b.pending = make([]row, 0, len(rows)), append(b.pending, done)
	go func() { done <- b.work(rows) }()
}

// wait uses the results of all but the given number of batches.
func (b *batches) wait(keep int) error {
	for len(b.pending) > keep {
		use := <-b.pending[0]
		b.pending = b.pending[1:]
		if err := use(); err != nil {
			return err
		}
	}
	return nil
}

// failed returns a result of batches.work that reports err.
func failed(err error) func() error { return func() error { return err } }
