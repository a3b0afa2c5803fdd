about: two of three nodes are killed, a new room is opened, and the nodes restart
ramp: 8s
duration: 30s
regions:
  - {name: paris, people: 15, cameras: 2, microphones: 4}
  - {name: lille}
  - {name: nice}
faults:
  - {at: 3s, do: kill node lille}
  - {at: 3s, do: kill node nice}
  - {at: 5s, do: open room paris}
  - {at: 12s, do: start node lille}
  - {at: 12s, do: start node nice}
goals: [gap.p95<500ms, joined>=100%, rooms_lost<1, rooms_wrong<1, rooms_refused<1, frozen<0.5%, sound_gap.p95<500ms]
