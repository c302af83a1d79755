package transfer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWholeSumsEndWithTheirTask: parts wait for their turn, also where the one before them ends without having been read. The task is stopped while
// its source does not answer, and what an earlier owner sent is read again.
func TestWholeSumsEndWithTheirTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		src.Show = onlyWholeMD5
		data := content(5000, 1)
		src.Set("large", data)
		to := memstore.Multipart{Store: dst}
		b := newOutageBench(t, src, to)
		b.n.Slots = limit.NewSlots(4)
		b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
		listed := src.Listed("large")
		up := Upload{Key: "large", ID: to.Begin("large", store.PutOptions{}), Version: store.VersionOf(&listed), PartSize: 250}
		for i := range 12 {
			if _, err := to.UploadPart(t.Context(), "large", up.ID, i+1, store.Body{Bytes: data[i*250 : i*250+250], Size: 250}); err != nil {
				t.Fatal(err)
			}
		}
		var l outageLine
		src.Line = l.pass
		task := Task{ID: 1, Kind: Range, Uploads: []Upload{up}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- b.n.Run(ctx, b.job, task, b, &benchLedger{bench: b, task: &task}) }()
		time.Sleep(45 * time.Millisecond) // in which it lists the source and reads the first parts
		l.fail(refused, time.Hour)
		time.Sleep(time.Minute)
		close(b.stop)
		select {
		case err := <-ended:
			if !errors.Is(err, ErrStopped) {
				t.Errorf("ended with %v, want %v", err, ErrStopped)
			}
		case <-time.After(24 * time.Hour):
			t.Error("it has not ended a day after it was stopped")
			cancel()
			<-ended
		}
	})
}
