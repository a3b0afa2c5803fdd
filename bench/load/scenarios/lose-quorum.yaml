about: three of five Raft voters fail while a meeting continues on the other two
ramp: 10s
duration: 40s
regions:
  - {name: paris, people: 15, cameras: 2, microphones: 5}
  - {name: lyon, people: 15, cameras: 2, microphones: 5}
  - {name: lille}
  - {name: nantes}
  - {name: nice}
faults:
  - {at: 10s, do: kill node lille}
  - {at: 10s, do: kill node nantes}
  - {at: 10s, do: kill node nice}
goals: [join.p95<3s, gap.max<500ms, loss<0.5%, frozen<0.5%, sound_gap.p95<500ms]
