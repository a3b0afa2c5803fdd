# The simulated participants of mainthread.mjs. They subscribe to nothing, which leaves the CPU to Chromium.
ramp: 8s
duration: 10m
layout: none
built_in_page: true
codec: vp9
frame_rate: 15
turn: 2s
regions:
  - {name: current, people: 148, cameras: 148, microphones: 148, muted_microphones: 148}
