about: a node that serves a third of the participants is killed
ramp: 10s
duration: 25s
regions:
  - {name: paris, people: 10, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10, cameras: 1, microphones: 3}
faults:
  - {at: 8s, do: kill node marseille}
# Two participants that both rejoin hear each other 2.5 s later, because nodes wait until livekit-client listens.
goals: [join.p95<3s, gap.p50<1500ms, gap.p95<6s, frozen<5%, sound_gap.p50<1500ms, sound_gap.p95<4s]
