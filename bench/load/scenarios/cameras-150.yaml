about: 150 participants with every camera on, who page through the grid
cores: 2
built_in_page: true
ramp: 40s
settle: 10s
duration: 272s   # one turn for each microphone
turn: 1800ms
layout: 4x4
page: 30s
codec: vp8
frame_rate: 20
regions:
  - {name: paris, people: 60, cameras: 60, microphones: 60, muted_microphones: 56}
  - {name: lyon, people: 50, cameras: 50, microphones: 50, muted_microphones: 47}
  - {name: marseille, people: 40, cameras: 40, microphones: 40, muted_microphones: 37}
goals: [joined>=100%, dropped<1, join.p95<3s, added.p95<20ms, loss<0.1%, gap.p95<1s, frozen<0.5%, sound_gap.p95<500ms]
