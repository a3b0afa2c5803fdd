about: 150 Chromium users in three regions, 300 tracks, VP9, as in La Suite Meet
cores: 2
ramp: 60s
settle: 15s
duration: 60s
layout: 4x4 # the grid that components-react shows at widths of 960 pixels or more
codec: vp9
frame_rate: 20 # Meet uses 30 (--frame-rate 30), which needs more than 2 cores
chromium: true
regions: # the 12 participants whose camera is on join last
  - {name: paris, people: 60, cameras: 60, microphones: 60, muted_cameras: 55, muted_microphones: 56}
  - {name: lyon, people: 50, cameras: 50, microphones: 50, muted_cameras: 46, muted_microphones: 47}
  - {name: marseille, people: 40, cameras: 40, microphones: 40, muted_cameras: 37, muted_microphones: 37}
goals: [joined>=100%, dropped<1, join.p95<3s, added.p95<20ms, loss<0.1%, gap.p95<1s, frozen<0.5%, sound_gap.p95<500ms]
