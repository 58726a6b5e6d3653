//go:build !race

package virtual

// raceDetector tells whether the binary was built with -race; see TestUnlessRace.
const raceDetector = false
