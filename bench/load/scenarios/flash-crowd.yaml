about: 150 participants join one room within 3 seconds
cores: 2
ramp: 3s
duration: 30s
regions:
  - {name: paris, people: 60, cameras: 3, microphones: 6}
  - {name: lyon, people: 50, cameras: 2, microphones: 4}
  - {name: marseille, people: 40, cameras: 1, microphones: 4}
goals: [join.p95<5s, join.max<10s, frozen<5%, sound_gap.p95<1s]
