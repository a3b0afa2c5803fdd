about: the mesh grows from three to six nodes while participants join and leave
ramp: 20s
duration: 30s
rooms: 10
regions:
  - {name: paris, people: 2, cameras: 1, microphones: 1}
  - {name: lyon, people: 1, microphones: 1}
  - {name: marseille, people: 1, microphones: 1}
faults:
  - {at: 1s, do: add node paris}
  - {at: 5s, do: add node lyon}
  - {at: 9s, do: add node marseille}
return: 2s
goals: [join.p95<3s, gap.p95<1s, frozen<2%, sound_gap.p95<1s]
