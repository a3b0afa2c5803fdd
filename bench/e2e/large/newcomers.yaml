about: 20 participants who join the meeting of visio-150 later, one a second
ramp: 20s
duration: 5m # until sdk.mjs stops it
layout: none
codec: vp9
frame_rate: 20
chromium: true
regions: # the names make the identities differ from those of visio-150
  - {name: lateparis, people: 8, cameras: 8, microphones: 8, muted_cameras: 8, muted_microphones: 8}
  - {name: latelyon, people: 7, cameras: 7, microphones: 7, muted_cameras: 7, muted_microphones: 7}
  - {name: latemarseille, people: 5, cameras: 5, microphones: 5, muted_cameras: 5, muted_microphones: 5}
