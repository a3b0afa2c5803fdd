about: 150 participants in three regions, with 12 cameras, take turns speaking
cores: 2
ramp: 30s
duration: 60s
regions:
  - {name: paris, people: 60, cameras: 5, microphones: 20}
  - {name: lyon, people: 50, cameras: 4, microphones: 15}
  - {name: marseille, people: 40, cameras: 3, microphones: 15}
goals: [join.p95<3s, e2e.p99<250ms, loss<1%, gap.p95<1s, frozen<0.5%, sound_gap.p95<500ms]
