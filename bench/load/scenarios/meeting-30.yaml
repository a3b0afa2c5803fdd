about: 30 participants in three regions, with 4 cameras; small enough for any laptop
ramp: 10s
duration: 20s
regions:
  - {name: paris, people: 12, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 8, cameras: 1, microphones: 3}
goals: [join.p95<3s, e2e.p99<250ms, loss<1%, gap.p95<1s, frozen<0.5%, sound_gap.p95<500ms]
