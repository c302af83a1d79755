package browser

import "fmt"

// Click presses and releases the left mouse button at a position in the viewport.
func (b *Browser) Click(x, y float64) error {
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		event := map[string]any{"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1}
		if err := b.call("Input.dispatchMouseEvent", event, nil); err != nil {
			return err
		}
	}
	return nil
}

// Key presses and releases Tab, Enter or ArrowDown, with or without Shift.
func (b *Browser) Key(name string, shift bool) error {
	code, ok := map[string]int{"Tab": 9, "Enter": 13, "ArrowDown": 40}[name]
	if !ok {
		return fmt.Errorf("unknown key %q", name)
	}
	event := map[string]any{"type": "keyDown", "key": name, "code": name, "windowsVirtualKeyCode": code}
	if shift {
		event["modifiers"] = 8
	}
	if name == "Enter" {
		event["text"] = "\r"
	}
	if err := b.call("Input.dispatchKeyEvent", event, nil); err != nil {
		return err
	}
	event["type"] = "keyUp"
	return b.call("Input.dispatchKeyEvent", event, nil)
}

// Type replaces the text of the focused field.
func (b *Browser) Type(text string) error {
	if err := b.call("Input.dispatchKeyEvent", map[string]any{"type": "rawKeyDown", "commands": []string{"selectAll"}}, nil); err != nil {
		return err
	}
	return b.call("Input.insertText", map[string]any{"text": text}, nil)
}

// DownloadTo saves downloads in dir. A file gets its final name when it is complete.
func (b *Browser) DownloadTo(dir string) error {
	return b.call("Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": dir}, nil)
}

// ChooseFile chooses a file in the file input that a selector matches.
func (b *Browser) ChooseFile(selector, path string) error {
	var found struct{ Result struct{ ObjectID string } }
	script := fmt.Sprintf("document.querySelector(%q)", selector)
	if err := b.call("Runtime.evaluate", map[string]any{"expression": script}, &found); err != nil {
		return err
	}
	return b.call("DOM.setFileInputFiles", map[string]any{"objectId": found.Result.ObjectID, "files": []string{path}}, nil)
}
