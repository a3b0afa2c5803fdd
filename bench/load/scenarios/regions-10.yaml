about: a meeting of 50 participants in 10 regions
cores: 2
ramp: 15s
duration: 30s
regions:
  - {name: paris, people: 5, cameras: 1, microphones: 1}
  - {name: lyon, people: 5, cameras: 1, microphones: 1}
  - {name: marseille, people: 5, cameras: 1, microphones: 1}
  - {name: lille, people: 5, cameras: 1, microphones: 1}
  - {name: nantes, people: 5, cameras: 1, microphones: 1}
  - {name: rennes, people: 5, cameras: 1, microphones: 1}
  - {name: bordeaux, people: 5, cameras: 1, microphones: 1}
  - {name: toulouse, people: 5, cameras: 1, microphones: 1}
  - {name: strasbourg, people: 5, cameras: 1, microphones: 1}
  - {name: dijon, people: 5, cameras: 1, microphones: 1}
goals: [joined>=100%, join.p95<3s, e2e.p99<300ms, loss<1%, frozen<2%, sound_gap.p95<500ms]
