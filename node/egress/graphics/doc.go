// Package graphics draws everything in a composite recording that is not video: name labels, the placeholder of a
// participant without a camera, the muted-microphone icon and the active speaker's border.
//
// Text is shaped with go-text/typesetting. The built-in font, Liberation Sans, covers Latin, Greek, Cyrillic and Hebrew.
// Other scripts and emoji use the fonts that are installed on the machine.
package graphics
