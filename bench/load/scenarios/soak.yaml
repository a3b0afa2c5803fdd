about: two hours of participants joining and leaving, with a fault every half hour
ramp: 30s
duration: 2h
return: 5s
mute: 10s
chat: 5s
page: 30s
layout: 3x3
regions:
  - {name: paris, nodes: 2, people: 20, cameras: 4, microphones: 8}
  - {name: lyon, people: 15, cameras: 3, microphones: 5}
  - {name: marseille, people: 15, cameras: 3, microphones: 5}
faults:
  - {at: 20m, do: kill leader}
  - {at: 21m, do: add node paris}
  - {at: 50m, do: loss paris-lyon 5%}
  - {at: 51m, do: heal paris-lyon}
  - {at: 80m, do: cut paris-marseille}
  - {at: 81m, do: heal paris-marseille}
goals: [join.p95<3s, gap.p95<6s, loss<1%, frozen<2%, sound_gap.p95<6s]
