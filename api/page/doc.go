// Package page serves the web interface. Pages are rendered on the node from the documents of its own API. A browser signs in
// once with a token, and uses a session cookie after that.
package page
