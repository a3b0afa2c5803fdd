about: a rolling restart of all nodes
ramp: 10s
duration: 50s
regions:
  - {name: paris, people: 10, cameras: 1, microphones: 3}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10, cameras: 1, microphones: 3}
faults:
  - {at: 3s, do: restart node paris}
  - {at: 4s, do: restart node lyon}
  - {at: 5s, do: restart node marseille}
goals: [joined>=100%, gap.p95<1s, rooms_lost<1, rooms_wrong<1, frozen<3%, sound_gap.p95<1s]
