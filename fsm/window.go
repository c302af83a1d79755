package fsm

// WindowClass is the class of the pause in which a job waits for its window. The leader begins and ends it, and nobody is notified.
const WindowClass = "window"

// MaxWindow bounds the text of a window, which package schedule reads.
const MaxWindow = 256

// Suspended reports whether a job waits for its window in the middle of a pass.
func (j *Job) Suspended() bool { return j.State == Paused && j.Class == WindowClass }

// ShownState is the state that users see. To them and their scripts a paused job needs somebody, and a pending one goes on by itself.
func (j *Job) ShownState() JobState {
	if j.Suspended() {
		return Pending
	}
	return j.State
}
