about: the Raft leader is killed and restarted
ramp: 8s
duration: 30s
regions:
  - {name: paris, people: 15, cameras: 2, microphones: 4}
  - {name: lille}
  - {name: nice}
faults:
  - {at: 5s, do: kill leader}
  - {at: 8s, do: start node}
goals: [gap.p95<1500ms, joined>=100%, rooms_lost<1, rooms_wrong<1, frozen<5%, sound_gap.p95<1500ms]
