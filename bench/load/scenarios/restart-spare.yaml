about: a spare node is added, followed by a rolling restart of the other nodes
ramp: 10s
duration: 55s
regions:
  - {name: paris, people: 10, cameras: 1, microphones: 3}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10, cameras: 1, microphones: 3}
faults:
  - {at: 10s, do: add node paris}
  - {at: 15s, do: restart node paris}
  - {at: 16s, do: restart node lyon}
  - {at: 17s, do: restart node marseille}
goals: [joined>=100%, gap.p95<1s, rooms_lost<1, rooms_wrong<1, frozen<3%, sound_gap.p95<1s]
