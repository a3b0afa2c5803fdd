about: 1,000 participants enter in a minute, hear a panel, watch a camera and chat
cores: 5
built_in_page: true
ramp: 60s
settle: 5s
duration: 20s
layout: 5x5
frame_rate: 15
chat: 200ms
regions:
  - {name: paris, people: 400, cameras: 1, microphones: 2}
  - {name: lyon, people: 300}
  - {name: marseille, people: 300}
goals: [joined>=100%, dropped<1, join.p95<2s, loss<0.1%, gap.p95<1s, frozen<0.5%, sound_gap.p95<500ms]
