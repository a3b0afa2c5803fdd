about: 1,000 two-participant rooms start within a minute
cores: 6
ramp: 60s
duration: 20s
rooms: 1000
regions:
  - {name: paris, people: 1, microphones: 1}
  - {name: lyon, people: 1, microphones: 1}
  - {name: marseille}
goals: [join.p95<3s, join.p99<5s, sound_gap.p95<500ms]
