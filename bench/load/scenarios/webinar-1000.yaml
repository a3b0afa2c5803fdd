about: 1,000 participants watch 3 speakers
cores: 6
ramp: 60s
duration: 60s
regions:
  - {name: paris, people: 400, cameras: 3, microphones: 3, screens: 1}
  - {name: lyon, people: 300}
  - {name: marseille, people: 300}
goals: [join.p95<5s, e2e.p99<300ms, loss<1%, gap.p95<2s, frozen<2%, sound_gap.p95<1s]
