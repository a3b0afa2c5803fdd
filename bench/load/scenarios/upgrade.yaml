about: a rolling upgrade from another version (--older), followed by a downgrade
ramp: 10s
duration: 110s
regions:
  - {name: paris, people: 10, cameras: 1, microphones: 3}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10, cameras: 1, microphones: 3}
faults:
  - {at: 3s, do: upgrade node paris}
  - {at: 4s, do: upgrade node lyon}
  - {at: 5s, do: upgrade node marseille}
  - {at: 50s, do: downgrade node paris}
  - {at: 51s, do: downgrade node lyon}
  - {at: 52s, do: downgrade node marseille}
goals: [joined>=100%, gap.max<15s, rooms_lost<1, rooms_wrong<1, frozen<20%, sound_gap.p95<6s]
