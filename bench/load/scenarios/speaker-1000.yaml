about: 1,000 participants watch one speaker at low resolution
cores: 2
layout: 5x5
ramp: 60s
duration: 30s
regions:
  - {name: paris, people: 335, cameras: 1, microphones: 1}
  - {name: lyon, people: 333}
  - {name: marseille, people: 333}
goals: [joined>=100%, join.p95<5s, e2e.p99<300ms, loss<1%, frozen<2%, sound_gap.p95<500ms]
